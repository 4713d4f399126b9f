// Plays the arena. The predictor moves the own fighter, and the timeline says where everything is drawn.

import { connect } from './otpd.js'
import { predict, timelineOf } from './otpd-predict.js'
import { takeControls } from './controls.js'
import * as draw from './draw.js'
import { acts, arrowSpeed, reach, step, toward } from './rules.js'

/** @import { World } from './otpd.js' */
/** @import { Predictor } from './otpd-predict.js' */
/** @import { Spot } from './rules.js' */
/** @import { FighterBody, FighterStickInputsItem, Game } from '../types/classes.js' */
/** @typedef {Predictor<FighterBody, FighterStickInputsItem>} Steering */

/** @param {string} text */
const show = text => document.querySelector('#status')?.replaceChildren(text)

// Each ?player= is another guest, so that one browser can play with itself.
const player = Number(new URLSearchParams(location.search).get('player')) || 1
const token = `arena token ${player}`
document.querySelector('#friend')?.setAttribute('href', `?player=${player + 1}`)

const world = await connect(new URL('.', location.href).href, null, {
  /** @param {World<Game>} session */
  async login(session) {
    const guest = await session.Auth.Guest({ Secret: localStorage.getItem(token) ?? '' })
    localStorage.setItem(token, guest.Token.Secret)
    await session.follow(await session.own('Fighter'), 1) // with 1, a passenger also sees what is around the ferry
  },
  connected: up => show(up ? '' : 'Reconnecting…'),
}).catch((/** @type {Error & { code?: number }} */ error) => {
  show(error.message)
  if (error.code === 11 && confirm(`${error.message}\nStart as a new guest?`)) { // 11: denied
    localStorage.removeItem(token)
    location.reload()
  }
  throw error
})
world.closed.then(error => show(`${error.forPlayer} Reload to play on.`))
show('')

const timeline = timelineOf(world)
Object.assign(window, { world, timeline }) // for the browser's console

/** @type {Steering | undefined} */
let steering
/** The numbers above the targets. The field Wounds is ahead of the picture. @type {WeakMap<object, number>} */
const wounds = new WeakMap()

world.on('Fighter', {
  enter(fighter) {
    wounds.set(fighter, fighter.Wounds)
    if (fighter.owned) steering = predict(world, fighter, 'Body', step)
  },
  Shot(fighter, { From, To }) {
    if (!fighter.owned) timeline.later(() => draw.addTracer(From, To))
  },
  Wounds: showWound,
})
world.on('Golem', { enter: golem => wounds.set(golem, golem.Wounds), Wounds: showWound })

/** @param {object} victim @param {number} count */
function showWound(victim, count) {
  timeline.later(() => {
    wounds.set(victim, count)
    const drawn = targets().find(({ object }) => object === victim)
    if (drawn) draw.addFlash(inArena(drawn))
  })
}

function fighters() {
  return timeline.draw('Fighter', 'Body')
}

function targets() {
  return [...fighters(), ...timeline.draw('Golem', 'Pos')]
}

/** Returns where the picture has what the player can hit. */
function others() {
  return targets().filter(({ object }) => !object?.owned).map(inArena)
}

/** Returns the point from which positions count: the middle of the ferry, or of the arena. @param {string} parent */
function middleOf(parent) {
  return timeline.draw('Ferry', 'Pos').find(({ object }) => object?.id === parent)?.position ?? { X: 0, Y: 0 }
}

/** @param {{ parent: string, position: Spot }} drawn */
function inArena({ parent, position }) {
  const middle = middleOf(parent)
  return { X: middle.X + position.X, Y: middle.Y + position.Y }
}

/** Sends one input, and shows its shot at once. @param {Steering} predictor @param {string} parent */
function steer(predictor, parent) {
  const { X, Y, Act, pointer } = takeControls()
  const ready = predictor.value.Reload === 0
  if (ready && !X && !Y && Act === acts.none) return

  // The server walks first, so a shot starts where this step ends.
  const from = inArena({ parent, position: step(predictor.value, { X, Y, Act }) })
  const Aim = Math.atan2(pointer.Y - from.Y, pointer.X - from.X)
  predictor.input({ X, Y, Act, Aim })

  if (ready && Act === acts.rifle) draw.addTracer(from, toward(from, Aim, reach(from, Aim, others())))
  if (ready && Act === acts.bow) predictor.launch('Arrow', flight(from, Aim, parent))
}

/**
 * Returns the flight of an arrow. It stops at the first target that it meets, since the server's word on that takes a
 * round trip. @param {Spot} from @param {number} Aim @param {string} parent
 */
function flight(from, Aim, parent) {
  let flown = 0, stuck = false
  return (/** @type {number} */ age) => {
    if (!stuck) {
      const free = flown + reach(toward(from, Aim, flown), Aim, others())
      flown = Math.min(arrowSpeed * age / 1000, free)
      stuck = flown === free
    }

    const tip = toward(from, Aim, flown)
    const middle = middleOf(parent) // a flight counts from the archer's parent, but does not sail along
    return { X: tip.X - middle.X, Y: tip.Y - middle.Y, Aim }
  }
}

requestAnimationFrame(function frame() {
  requestAnimationFrame(frame)

  const me = fighters().find(({ object }) => object?.owned)
  if (me && steering) {
    for (let n = steering.due(); n > 0; n--) steer(steering, me.parent)
  }

  timeline.advance()
  draw.ground()
  for (const { position } of timeline.draw('Ferry', 'Pos')) draw.ferry(position)
  for (const { object, ...place } of targets()) {
    if (object) draw.target(inArena(place), object.owned ? 'Own' : object.type, wounds.get(object) ?? 0)
  }
  for (const arrow of timeline.draw('Arrow', 'Pos')) {
    const launched = /** @type {{ Aim?: number }} */ (arrow.position) // until the server's object arrives
    draw.arrow(inArena(arrow), arrow.object?.Aim ?? launched.Aim ?? 0)
  }
  draw.effects()
})
