// The list of friends, and the card of one player, with blocking and reports.

import { isBlocked, me, profile, world } from './game.js'
import { $, button, element, onSubmit, openPanel, say, showNews, showRows, showText } from './ui.js'

/** @typedef {{ ID: string, Name: string }} Person */

/** By the id of a profile. @type {Map<string, string>} */
const names = new Map()
let isAskingForNames = false

/** The player whose card is open. @type {Person} */
let chosen = { ID: '', Name: '' }

/** The profile of a friend is in view only while that friend is online. @param {string} id */
const statusOf = id => world.find(id)?.Status || 'offline'

/** @param {string} id @returns {Person} */
const person = id => ({ ID: id, Name: names.get(id) ?? '…' })

export const friends = () => profile.Friends.map(person)

/** @param {Person} who */
export function openPerson(who) {
  if (who.ID === profile.id) return
  if (who.ID !== chosen.ID) /** @type {HTMLFormElement} */ ($('#report')).reset()

  chosen = who
  showPerson()
  openPanel('person')
}

onSubmit('#report', async Text => {
  await profile.Report({ About: chosen.ID, Text })
  say('Thank you. A moderator will read your report.')
})

/** The lists have only ids, so the server is asked for the names of players who are not in view. */
function learnNames() {
  for (const { id, Name } of world.all('Profile')) names.set(id, Name)
  for (const { Profile, Name } of world.all('Avatar')) names.set(Profile, Name)

  const unknown = [...profile.Friends, ...profile.Requests, ...profile.Blocked].filter(id => !names.has(id))
  if (!unknown.length || isAskingForNames) return

  isAskingForNames = true
  profile.Names({})
    .then(people => {
      for (const id of unknown) names.set(id, 'A former player')
      for (const { ID, Name } of people) names.set(ID, Name)
    }, console.warn)
    .finally(() => setTimeout(() => (isAskingForNames = false), 1000))
}

export function showFriends() {
  learnNames()
  showNews('friends', profile.Requests.length)

  const more = (/** @type {Person} */ who) => button('More', () => openPerson(who))
  showRows('#requests', profile.Requests.map(person), who => element('li',
    element('span', who.Name), button('Accept', () => profile.Befriend(who.ID), 'main'), more(who)))

  const listed = friends().map(who => ({ ...who, status: statusOf(who.ID) }))
  listed.sort((a, b) => Number(a.status === 'offline') - Number(b.status === 'offline'))
  showRows('#friend-list', listed, who => element(who.status === 'offline' ? 'li' : 'li.online',
    element('span', who.Name, element('small', who.status)),
    button('Whisper', () => whisperTo(who)), button('Visit', () => visit(who)), more(who)))

  const known = [profile.id, ...profile.Friends, ...profile.Requests, ...profile.Blocked]
  const strangers = world.all('Avatar').map(avatar => avatar.Profile).filter(id => !known.includes(id))
  showRows('#nearby', strangers.map(person), who => element('li',
    element('span', who.Name), button('Add friend', () => ask(who)), more(who)))

  showRows('#blocked', profile.Blocked.map(person), who => element('li',
    element('span', who.Name), button('Unblock', () => profile.Unblock(who.ID)), more(who)))

  showPerson()
}

function showPerson() {
  const who = chosen
  const { status, actions } = relationTo(who)

  showText('#person-name', names.get(who.ID) ?? who.Name)
  showText('#person-status', status)
  showRows('#person-actions', Object.keys(actions).map(label => ({ label, id: who.ID })),
    ({ label }, index) => button(label, actions[label], index ? '' : 'main'))
}

/** @param {Person} who @returns {{ status: string, actions: Record<string, () => unknown> }} */
function relationTo(who) {
  const Block = () => profile.Block(who.ID)
  const Unfriend = () => profile.Unfriend(who.ID)

  if (isBlocked(who.ID)) {
    return { status: 'Blocked. You do not hear this player.', actions: { Unblock: () => profile.Unblock(who.ID) } }
  }
  if (profile.Friends.includes(who.ID)) {
    const actions = { Whisper: () => whisperTo(who), Visit: () => visit(who), Unfriend, Block }
    return { status: `Your friend is ${statusOf(who.ID)}.`, actions }
  }
  if (profile.Requests.includes(who.ID)) {
    const actions = { Accept: () => profile.Befriend(who.ID), Decline: Unfriend, Block }
    return { status: 'This player wants to be your friend.', actions }
  }
  return { status: 'Friends can whisper, and visit each other.', actions: { 'Add friend': () => ask(who), Block } }
}

/** @param {Person} who */
async function ask(who) {
  await profile.Befriend(who.ID)
  say(`You have asked ${who.Name} to be your friend.`)
}

/** @param {Person} who */
async function visit(who) {
  await me.Visit(who.ID)
  openPanel('')
}

/** @param {Person} who */
function whisperTo(who) {
  openPanel('whispers')
  Object.assign($('#whisper-to'), { value: who.ID })
  $('#whisper input').focus()
}
