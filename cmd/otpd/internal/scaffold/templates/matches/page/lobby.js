// The party, the queue and the leaderboard.

import { $ } from './account.js'
import { clock, showRows, showText } from './show.js'

/** @typedef {import('./login.js').World} World */
/** @typedef {import('../gen/game').OwnPlayer} Me */

const teamSize = 2 // as in queue.go
const playButton = /** @type {HTMLButtonElement} */ ($('#play'))
const invite = /** @type {HTMLInputElement} */ ($('#invite'))

/** @param {World} world */
export function setUpLobby(world) {
  /** @param {string} selector @param {(me: Me) => unknown} action */
  function onClick(selector, action) {
    $(selector).onclick = async () => action(await world.own('Player')) // a new session has a new Player
  }

  onClick('#play', me => me.Queue(!me.Ready))
  onClick('#spectate', me => me.Spectate({}))
  onClick('#leave', me => me.Leave({}))
  onClick('#join', async me => {
    await me.Join(invite.value)
    invite.value = ''
  })
  invite.onkeydown = e => void (e.key === 'Enter' && $('#join').click())

  const refresh = async () => showStandings(world, await world.own('Player'))
  world.on('Player', { enter: p => p.owned && refresh(), Rating: p => p.owned && refresh() })
  setInterval(() => document.hidden || $('#lobby').hidden || refresh().catch(console.warn), 10_000)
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

  const shelf = me.Trophies.map(t => `${['🥇', '🥈', '🥉'][t.Rank - 1] ?? t.Rank} ${t.Season.toLocaleDateString()}`)
  showText('#trophies', shelf.join(' · ') || 'None yet. The best three of each season get one.')
}

/** @param {World} world @param {Me} me */
async function showStandings(world, me) {
  const { Top, Around, Total, Ends } = await me.Leaderboard({})
  const entries = [...Top, ...Around.filter(entry => entry.Rank > Top.length)]

  showRows('#board', entries.map((entry, i) => ({
    cells: [entry.Rank, entry.Name, String(entry.Points)],
    style: `${entry.ID === me.id ? 'own' : ''} ${i > 0 && entry.Rank > entries[i - 1].Rank + 1 ? 'gap' : ''}`,
  })))

  const own = entries.find(entry => entry.ID === me.id)
  showText('#rank', own ? `You are number ${own.Rank} of ${Total}.` : 'Finish a match to get a rank.')

  const hours = Math.ceil((+Ends - world.now()) / 3_600_000)
  showText('#season', hours > 48 ? `ends in ${Math.round(hours / 24)} days` : `ends in ${hours} h`)
}
