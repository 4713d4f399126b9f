// The rules that the page shares with the server. Change both sides together. Lengths are in metres.

/** @import { FighterBody as Body, FighterStickInputsItem as Stick } from '../types/classes.js' */
/** @typedef {{ X: number, Y: number }} Spot */

export const wall = 15
export const railing = 2
export const ferryLane = 8
export const bodyRadius = 0.4
export const arrowSpeed = 20
export const acts = { none: 0, rifle: 1, bow: 2, blink: 3, board: 4 }

const rate = 30
const walkSpeed = 5
const reloadSteps = 8
const rifleRange = 30

/** The same as step in fighter.go. @param {Body} body @param {Pick<Stick, 'X' | 'Y' | 'Act'>} stick */
export function step(body, stick) {
  const limit = body.Aboard ? railing : wall
  const length = walkSpeed / Math.max(1, Math.hypot(stick.X, stick.Y)) / rate
  const reload = stick.Act === acts.none ? 0 : reloadSteps

  return {
    X: Math.max(-limit, Math.min(body.X + stick.X * length, limit)),
    Y: Math.max(-limit, Math.min(body.Y + stick.Y * length, limit)),
    Reload: body.Reload > 0 ? body.Reload - 1 : reload,
  }
}

/** @type {(from: Spot, angle: number, distance: number) => Spot} */
export function toward({ X, Y }, angle, distance) {
  return { X: X + Math.cos(angle) * distance, Y: Y + Math.sin(angle) * distance }
}

/**
 * Returns how far a shot gets, as trace in weapons.go does.
 * @type {(from: Spot, aim: number, targets: Spot[]) => number}
 */
export function reach(from, aim, targets) {
  let length = rifleRange
  for (const { X, Y } of targets) {
    const ahead = (X - from.X) * Math.cos(aim) + (Y - from.Y) * Math.sin(aim)
    const aside = (Y - from.Y) * Math.cos(aim) - (X - from.X) * Math.sin(aim)
    if (ahead >= 0 && Math.abs(aside) <= bodyRadius) length = Math.min(length, ahead - bodyRadius)
  }
  return Math.max(0, length)
}
