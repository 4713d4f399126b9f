// The party, the queue and the leaderboard.

import { onClick } from './actions.js'
import { clearNews } from './news.js'
import { isPlaying } from './session.js'
import { $, clock, say, showRows, showText } from './show.js'

/** @typedef {import('./login.js').World} World */
/** @typedef {import('../gen/game').OwnPlayer} Me */

const teamSize = 2 // as in queue.go
const maxCode = 20 // as in player.go
const playButton = /** @type {HTMLButtonElement} */ ($('#play'))
const invite = /** @type {HTMLInputElement} */ ($('#invite'))

/** @param {World} world */
export function setUpLobby(world) {
  /** @param {string} selector @param {(me: Me) => unknown} action changes the party or the search. */
  function onChange(selector, action) {
    onClick(world, $(selector), async me => {
      await action(me)
      clearNews()
    })
  }

  onChange('#play', me => me.Queue(!me.Ready))
  onChange('#leave', me => me.Leave({}))
  onChange('#join', async me => {
    const code = invite.value.replace(/\s/g, '').slice(0, maxCode)
    if (!code) return invite.focus()

    await me.Join(code)
    invite.value = ''
  })
  invite.onkeydown = e => void (e.key === 'Enter' && !e.repeat && $('#join').click())

  onClick(world, $('#spectate'), me => offerMatches(world, me))
  world.on('Match', { enter: () => $('#matches').replaceChildren() })

  const refresh = (/** @type {import('../gen/game').Player} */ p) => p.owned && refreshStandings(world, 0)
  world.on('Player', { enter: refresh, Name: refresh, Rating: refresh, Trophies: refresh })
}

/** Lets the player choose a match to watch, unless there is only one. @param {World} world @param {Me} me */
async function offerMatches(world, me) {
  const listings = await me.Matches({})
  $('#matches').replaceChildren()
  if (listings.length === 0) return say('Nobody is playing right now.')
  if (listings.length === 1) return me.Spectate(listings[0].Match)

  for (const { Match, Names, Rating } of listings) {
    const button = $('#matches').appendChild(document.createElement('button'))
    button.textContent = `${Rating} · ${Names.join(', ')}`
    onClick(world, button, player => {
      $('#matches').replaceChildren()
      return player.Spectate(Match)
    })
  }
}

let standingsTimer = 0, nextStandings = 0

/**
 * Asks for the standings after a delay, and from then on every ten seconds and when the season ends.
 * @param {World} world
 * @param {number} delay in milliseconds. The call's rate limit may make it longer.
 */
function refreshStandings(world, delay) {
  clearTimeout(standingsTimer)
  standingsTimer = setTimeout(async () => {
    nextStandings = performance.now() + 1000
    refreshStandings(world, 10_000)
    if (!isPlaying()) return refreshStandings(world, 0)
    if (delay && (document.hidden || $('#lobby').hidden)) return

    try {
      const left = await showStandings(world, await world.own('Player'))
      if (left < 10_000) refreshStandings(world, Math.max(left, 1))
    } catch (error) {
      console.warn(error)
      showRows('#board', [])
      showText('#rank', 'The standings are not available right now.')
    }
  }, Math.max(delay, nextStandings - performance.now()))
}

/** @param {World} world @param {Me} me */
export function showLobby(world, me) {
  const members = world.all('Player')
  const rows = members.map(p => ({ cells: [p.Ready ? '✓' : '•', p.Name, p.Rating], style: p.owned ? 'own' : '' }))
  while (rows.length < teamSize) rows.push({ cells: ['+', 'A free place', ''], style: '' })
  showRows('#members', rows)

  showText('#code', world.all('Party').find(party => party.id === me.Party)?.Code ?? '')
  $('#leave').hidden = members.length < 2

  const waited = world.now() - Math.max(...members.map(p => +p.ReadySince))
  playButton.disabled = world.now() < +me.PlaysUntil
  if (playButton.disabled) showText('#play', 'Waiting for your match…')
  else if (!me.Ready) showText('#play', 'Play')
  else if (members.some(p => !p.Ready)) showText('#play', 'Waiting for your party…')
  else showText('#play', `Searching ${clock(Math.max(0, Math.floor(waited / 1000)))} · Cancel`)

  const shelf = me.Trophies.map(t => `${['🥇', '🥈', '🥉'][t.Rank - 1] ?? t.Rank} ${dayOf(t.Season)}`)
  showText('#trophies', shelf.join(' · ') || 'None yet. The best three of each season get one.')
}

/** @param {Date} season starts at midnight UTC, which may be the day before where the player lives. */
const dayOf = season => season.toLocaleDateString(undefined, { timeZone: 'UTC' })

/** Returns the milliseconds that are left of the season. @param {World} world @param {Me} me */
async function showStandings(world, me) {
  const { Top, Around, Total, Ends } = await me.Leaderboard({})
  const entries = [...Top, ...Around.filter(entry => entry.Rank > Top.length)]

  showRows('#board', entries.map((entry, i) => ({
    cells: [entry.Rank, entry.Name, String(entry.Points)],
    style: `${entry.ID === me.id ? 'own' : ''} ${i > 0 && entry.Rank > entries[i - 1].Rank + 1 ? 'gap' : ''}`,
  })))

  const own = entries.find(entry => entry.ID === me.id)
  showText('#rank', own ? `You are number ${own.Rank} of ${Total}.` : 'Finish a match to get a rank.')

  const left = +Ends - world.now(), minutes = Math.max(1, Math.ceil(left / 60_000))
  if (minutes > 48 * 60) showText('#season', `ends in ${Math.round(minutes / 60 / 24)} days`)
  else if (minutes > 90) showText('#season', `ends in ${Math.round(minutes / 60)} h`)
  else showText('#season', `ends in ${minutes} min`)
  return left
}
