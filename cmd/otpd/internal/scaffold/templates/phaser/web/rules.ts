// The rules that the page shares with game.go and slime.go. Change both sides together. Lengths are in tiles.

export interface Point {
  X: number
  Y: number
}

const stride = 0.15
const diagonalStride = 0.11
const halfWidth = 0.305
export const fullHealth = 5
export const hopTime = 500

/** Returns the tiles under the four corners of an avatar. */
function footprint(x: number, y: number): Point[] {
  const sides = [-halfWidth, halfWidth]
  return sides.flatMap(dx => sides.map(dy => ({ X: Math.floor(x + dx), Y: Math.floor(y + dy) })))
}

/** Applies one input, exactly as the server will. */
export function step({ X, Y }: Point, stick: Point, blocked: (tile: Point) => boolean): Point {
  const length = stick.X && stick.Y ? diagonalStride : stride
  const before = footprint(X, Y)
  const stops = (tile: Point) => blocked(tile) && !before.some(old => old.X === tile.X && old.Y === tile.Y)

  if (!footprint(X + stick.X * length, Y).some(stops)) X += stick.X * length
  if (!footprint(X, Y + stick.Y * length).some(stops)) Y += stick.Y * length
  return { X, Y }
}

/** Returns the first tile in a direction that an avatar does not touch. */
export function tileAhead({ X, Y }: Point, facing: Point): Point {
  return { X: Math.floor(X + facing.X * (1 + halfWidth)), Y: Math.floor(Y + facing.Y * (1 + halfWidth)) }
}
