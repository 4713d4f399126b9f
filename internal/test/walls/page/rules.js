import { slide } from './otpd-tiles.js' // with a bundler: '@otpd/client/tiles'

/** @import { Point, Walls } from './otpd-tiles.js' */

/** @type {(body: Point, stick: Point, plan: string[]) => Point} */
export const step = (body, stick, plan) => {
  /** @type {Walls} */
  const stone = (x, y) => (plan[y]?.[x] ?? '#') === '#'
  return slide(stone, body, { X: stick.X * 0.15, Y: stick.Y * 0.15 }, 0.3)
}
