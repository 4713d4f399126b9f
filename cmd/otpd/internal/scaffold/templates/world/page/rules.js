// What the page shares with game.go. Change both together: go test compares them.

/** @typedef {{ X: number, Y: number }} Point */

const speed = 6
export const edge = 20

/** @param {number} v */
const clamp = v => Math.max(-edge, Math.min(edge, v))

/**
 * Applies one input, exactly as the server will.
 * @param {Point} body
 * @param {Point} stick
 */
export function step(body, stick) {
  return { X: clamp(body.X + stick.X * speed / 30), Y: clamp(body.Y + stick.Y * speed / 30) }
}
