// What the page shares with walk.go. Change both together: go test compares them.

/** @typedef {{ X: number, Y: number }} Point */
/** @typedef {Point & { Indoors: boolean }} Body */

const stride = 0.125

/** @param {number} x @param {number} y @param {boolean} indoors */
function canStand(x, y, indoors) {
  if (indoors) return x >= 0.5 && x <= 9.5 && y >= 0.5 && y <= 5.75

  x = Math.abs(x) // the square is symmetric
  const inFountain = x < 2 && y > -1.25 && y < 1.25
  const inGarden = x > 5 && x < 9.5 && y > -0.5 && y < 2
  return x <= 11 && y >= -3 && y <= 4.5 && !inFountain && !inGarden
}

/**
 * Applies one input, exactly as the server will.
 * @param {Body} body
 * @param {Point} stick
 */
export function step({ X, Y, Indoors }, stick) {
  if (canStand(X + stick.X * stride, Y, Indoors)) X += stick.X * stride
  if (canStand(X, Y + stick.Y * stride, Indoors)) Y += stick.Y * stride
  return { X, Y, Indoors }
}
