// Connecting, logging in and choosing a hero.

import { connect } from './otpd.js'
import { draw } from './draw.js'
import { $, attempt, el, notice, panels, submit } from './panels.js'
import { level, play } from './play.js'

// Each ?player= is another guest, so that one browser can play with itself.
const player = new URLSearchParams(location.search).get('player') ?? '1'
const token = `rpg token ${player}`, chosen = `rpg hero ${player}`

const world = await connect(new URL('.', location).href, null, {
  async login(world) { // runs again after a restart of the server
    const guest = await world.Auth.Guest({ Secret: localStorage.getItem(token) ?? '' })
    localStorage.setItem(token, guest.Token.Secret)
    const hero = (await world.Realm.Heroes({})).find(h => h.ID === sessionStorage.getItem(chosen))
    if (hero) await world.Realm.Play(hero.ID)
  },
  connected: up => notice(up ? '' : 'Reconnecting…', Infinity),
}).catch(error => {
  notice(error.message, Infinity)
  if (error.code === 11 && confirm(`${error.message}\nStart as a new guest?`)) { // 11: denied
    localStorage.removeItem(token)
    location.reload()
  }
  throw error
})
world.closed.then(error => notice(`${error.forPlayer} Reload to play on.`, Infinity))
world.on('Auth', { Notice(_, text) { notice(text, 15000) } }) // from otpd say

const game = play(world)
panels(world, game, `?player=${(Number(player) || 1) + 1}`)
Object.assign(window, { world, game }) // for the browser's console

async function enter(id) {
  await world.Realm.Play(id)
  sessionStorage.setItem(chosen, id)
}
submit('#create', async form => enter(await world.Realm.Create(form.hero.value)))
world.Realm.Heroes({}).then(heroes =>
  $('#heroes').append(...heroes.map(h => el('button', { onclick: () => attempt(() => enter(h.ID)) }, `${h.Name}, level ${level(h.XP)}`))))

requestAnimationFrame(function frame() {
  requestAnimationFrame(frame)
  game.update()
  draw(game, world.now())
})
