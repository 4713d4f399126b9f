// What the page has to know of the rules, to predict steps and to show what is possible. The server decides.

/** @import { Body, Spot, Stick, Thing, Tool } from '../types/page.js' */

export const reach = 3.5, ripeAfter = 60_000, surface = '#1'
/** @type {Partial<Record<Tool, Record<string, number>>>} */
export const costs = { wall: { wood: 1 }, chest: { wood: 4 }, crop: { seeds: 1 }, boat: { wood: 10 }, lamp: { stone: 2, gems: 1 } }

/** @type {(entry: [item: string, n: number]) => string} */
export const amount = ([item, n]) => `${n} ${n === 1 ? item.replace(/s$/, '') : item}`
/** @type {(a: Spot, b: Spot) => number} */
export const distance = (a, b) => Math.hypot(a.X - b.X, a.Y - b.Y)
/** @type {(s: Spot) => Spot} */
export const tile = s => ({ X: Math.floor(s.X + 0.5), Y: Math.floor(s.Y + 0.5) })

/**
 * Above 0 it is water, as in wet of land.go.
 * @type {(x: number, y: number) => number}
 */
export const depth = (x, y) => Math.sin(x / 11 - 0.8 + 2 * Math.sin(y / 17)) + Math.sin(y / 13 + 2 * Math.sin(x / 29)) - 0.7
/** @type {(s: Spot) => boolean} */
export const wet = s => depth(tile(s).X, tile(s).Y) > 0

/**
 * The same as OnStick and slide in player.go.
 * @type {(body: Body, stick: Stick, things: Thing[]) => Partial<Body>}
 */
export function step(body, stick, things) {
  const speed = (body.Sailing ? 0.3 : wet(body) ? 0.07 : 0.18) / Math.max(1, Math.hypot(stick.X, stick.Y))
  const X = body.X + stick.X * speed, Y = body.Y + stick.Y * speed
  /** @type {(t: Thing, to: Spot) => boolean} */
  const blocks = (t, to) => t.Kind !== 'crop' && t.Kind !== 'boat' && distance(t.Pos, to) < Math.min(0.75, distance(t.Pos, body))
  const to = [{ X, Y }, { X, Y: body.Y }, { X: body.X, Y }].find(s => !things.some(t => blocks(t, s))) ?? body
  return { X: to.X, Y: to.Y, Sailing: wet(to) && (body.Sailing || things.some(t => t.Kind === 'boat' && distance(t.Pos, body) <= 1.2)) }
}
