// Walking, by keys or to a clicked point. The own avatar is predicted, so it moves at once.

import { predict } from './otpd-predict.js'
import { world } from './game.js'
import { step } from './rules.js'

/** @typedef {import('./rules.js').Point} Point */
/** @typedef {import('./rules.js').Body} Body */

const sticks = [[1, 0], [-1, 0], [0, 1], [0, -1], [1, 1], [-1, 1], [1, -1], [-1, -1]].map(([X, Y]) => ({ X, Y }))

/** @type {import('./otpd-predict.js').Predictor<Body, Point>} */
let mine
/** The inputs that lead to the clicked point, the next one last. @type {Point[]} */
let route = []

world.on('Avatar', {
  enter(avatar) {
    if (!avatar.owned) return
    mine = predict(world, avatar, 'Body', step)
    route = []
  },
  move(avatar) {
    if (avatar.owned) route = []
  },
})

const keys = new Set()
const held = (/** @type {string[]} */ ...codes) => Number(codes.some(code => keys.has(code)))

addEventListener('keydown', event => {
  if (!(event.target instanceof Element && event.target.matches('input, select'))) keys.add(event.code)
})
addEventListener('keyup', event => keys.delete(event.code))
addEventListener('blur', () => keys.clear())

/** Sends the inputs that are due in this frame, and returns where to draw the avatar. */
export function walk() {
  const X = held('ArrowRight', 'KeyD') - held('ArrowLeft', 'KeyA')
  const Y = held('ArrowDown', 'KeyS') - held('ArrowUp', 'KeyW')
  if (X || Y) route = []

  for (let n = mine.due(); n > 0; n--) {
    const stick = X || Y ? { X, Y } : route.pop()
    if (stick) mine.input(stick)
  }
  return mine.shown
}

/**
 * Walks as near to a point as the rules allow. A breadth-first search over steps finds the way around obstacles.
 * @param {Point} goal
 */
export function walkTo(goal) {
  /** @typedef {{ body: Body, stick?: Point, from?: Stop }} Stop */
  const distance = (/** @type {Stop} */ { body }) => Math.hypot(body.X - goal.X, body.Y - goal.Y)

  /** @type {Stop} */
  let best = { body: mine.value }
  const reached = new Map([[`${best.body.X} ${best.body.Y}`, best]])
  for (const from of reached.values()) {
    if (distance(from) < distance(best)) best = from
    if (distance(best) < 0.1) break

    for (const stick of sticks) {
      const body = step(from.body, stick), key = `${body.X} ${body.Y}`
      if (!reached.has(key)) reached.set(key, { body, stick, from })
    }
  }

  route = []
  for (; best.from && best.stick; best = best.from) route.push(best.stick)
}
