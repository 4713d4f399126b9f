// Nearby chat and whispers.

import { friends } from './friends.js'
import { isBlocked, me, profile, world } from './game.js'
import { $, element, onSubmit, panel, showNews, showRows } from './ui.js'

/** What was said nearby, oldest first. @type {{ avatar: string, from: string, name: string, text: string, at: number }[]} */
let heard = []

/** @typedef {{ other: string, label: string, text: string, isOwn: boolean }} Whisper */

/**
 * The server forgets a whisper once it is read. The tab keeps the newest in its history, which survives a reload.
 * @returns {Whisper[]}
 */
const whispers = () => (history.state?.whispers?.of === profile.id ? history.state.whispers.lines : [])
const keptWhispers = 200

/** The numbers of the newest line that is shown, and of the newest one that the server was asked to remove. */
let shown = 0, marked = 0

const receiver = /** @type {HTMLSelectElement} */ ($('#whisper-to'))

world.on('Avatar', {
  Hear(_, { Avatar, Text }) {
    const speaker = world.find(Avatar)
    if (!speaker) return

    const line = { avatar: Avatar, from: speaker.Profile, name: speaker.Name, text: Text, at: Date.now() }
    heard = [...heard.slice(-50), line]
  },
})

/** Returns the text for an avatar's speech bubble, if it has one. @param {string} id */
export function bubbleOf(id) {
  const line = heard.filter(({ avatar }) => avatar === id).at(-1)
  return line && Date.now() < line.at + 6000 + 60 * line.text.length ? line.text : ''
}

onSubmit('#say', text => me.Say(text))

onSubmit('#whisper', async text => {
  const to = friends().find(friend => friend.ID === receiver.value)
  if (!to) return $('#whisper-to').focus()

  await profile.Whisper({ To: to.ID, Text: text })
  keep([{ other: to.ID, label: `To ${to.Name}`, text, isOwn: true }])
})

/** @param {Whisper[]} lines */
function keep(lines) {
  const kept = [...whispers(), ...lines].slice(-keptWhispers)
  history.replaceState({ ...history.state, whispers: { of: profile.id, lines: kept } }, '')
}

export function showChat() {
  if (history.state?.whispers?.of !== profile.id) keep([]) // erases those of the player before

  heard = heard.filter(line => !isBlocked(line.from) && Date.now() < line.at + 30_000)
  showRows('#heard', heard.slice(-4), line => element('li', element('b', line.name), ' ', line.text))

  // A whisper must never go to somebody else because the list has changed.
  const chosen = receiver.length ? receiver.value : undefined
  showRows('#whisper-to', friends(), friend => new Option(friend.Name, friend.ID))
  if (chosen !== undefined && receiver.value !== chosen) receiver.value = chosen
  $('#whisper').hidden = !profile.Friends.length

  if (panel === 'whispers') readInbox()
  showNews('whispers', profile.Inbox.filter(line => line.Number > shown).length)
  showRows('#lines', whispers().filter(line => !isBlocked(line.other)), line => {
    return element(line.isOwn ? 'li.own' : 'li', element('small', line.label), line.text)
  })
}

/** The server keeps each whisper until the player has had it on the screen. */
function readInbox() {
  const unread = profile.Inbox.filter(line => line.Number > shown), newest = unread.at(-1)
  if (newest) {
    keep(unread.map(({ From, Text }) => ({ other: From.ID, label: From.Name, text: Text, isOwn: false })))
    shown = newest.Number
    if (!$('#whisper').matches(':focus-within, :has(input:not(:placeholder-shown))')) receiver.value = newest.From.ID
  }
  if (marked === shown) return

  marked = shown
  profile.MarkRead(shown).catch(() => setTimeout(() => (marked = 0), 1000))
}
