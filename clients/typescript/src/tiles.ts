// Sliding and rays on square tiles: the twin of the Go package tiles, whose comments explain the steps. The arithmetic
// is the same operation by operation, so that a page predicts a step to the last bit. Lengths are in tiles.

/** A position or a movement. A position is valid if both coordinates are between -1e9 and 1e9. */
export interface Point {
  X: number
  Y: number
}

/** Reports whether a tile blocks. It is also asked about tiles outside of the game's map. */
export type Walls = (x: number, y: number) => boolean

const maxCoordinate = 1e9
const maxMove = 256
const maxRadius = 8
const maxPart = 0.25
const maxRay = 4096
const gap = 0.01
const rounding = 0.0075
const flush = 1e-6

const { abs, ceil, floor, max, min } = Math

/**
 * Returns where a body ends up that is at `from`, and tries to move by `by`. The body is a square that extends `radius`
 * to each side. It stops 0.01 before a wall, and keeps the part of its movement that runs along the wall.
 *
 * A move of more than 256 along an axis is shortened to that, and the radius is brought between 0.01 and 8. The body
 * stays if `from` is not valid, or if `by` or `radius` is NaN or infinite.
 */
export function slide(walls: Walls, from: Point, by: Point, radius: number): Point {
  let { X, Y } = from
  let { X: dx, Y: dy } = by
  if (!valid(from) || ![dx, dy, radius].every(Number.isFinite)) return { X, Y }
  radius = clamp(radius, gap, maxRadius)

  let longest = max(abs(dx), abs(dy))
  if (longest > maxMove) {
    dx = dx / longest * maxMove
    dy = dy / longest * maxMove
    longest = maxMove
  }

  const parts = ceil(longest / maxPart)
  const mirrored: Walls = (x, y) => walls(y, x)
  for (let i = 0; i < parts; i++) {
    const [top, bottom] = covered(from.Y, Y, radius)
    X = advance(X, dx / parts, radius, x => stops(walls, x, top, bottom, X, Y))

    const [left, right] = covered(from.X, X, radius)
    Y = advance(Y, dy / parts, radius, y => stops(mirrored, y, left, right, Y, X))
  }
  return { X, Y }
}

/**
 * Follows the straight line between two points. If it is not `clear`, then `end` is where it meets the first wall,
 * moved 0.01 into the last free tile. A line exactly through a corner is blocked by any of the four tiles there.
 *
 * A ray that has entered 4,096 tiles ends as if the next one were a wall. It ends at `from` if that is in a wall, or if
 * either point is not valid.
 */
export function ray(walls: Walls, from: Point, to: Point): { end: Point, clear: boolean } {
  let x = floor(from.X)
  let y = floor(from.Y)
  if (!valid(from) || !valid(to) || walls(x, y)) return { end: { X: from.X, Y: from.Y }, clear: false }

  const origin = to.X < from.X ? to : from
  const dx = to.X - from.X
  const dy = to.Y - from.Y
  const lastX = floor(to.X)
  const lastY = floor(to.Y)

  for (let entered = 0; x !== lastX || y !== lastY; entered++) {
    let nextX = clamp(lastX, x - 1, x + 1)
    let nextY = clamp(lastY, y - 1, y + 1)
    const edgeX = max(x, nextX)
    const edgeY = max(y, nextY)

    if (nextX !== x && nextY !== y) {
      const timeX = (edgeX - origin.X) / dx
      const timeY = (edgeY - origin.Y) / dy
      if (timeX < timeY) nextY = y
      else if (timeY < timeX) nextX = x
    }

    if (entered < maxRay && canStep(walls, x, y, nextX, nextY)) {
      x = nextX
      y = nextY
      continue
    }

    const hitX = nextX !== x ? edgeX : from.X + (edgeY - from.Y) * dx / dy
    const hitY = nextX !== x ? from.Y + (edgeX - from.X) * dy / dx : edgeY
    return { end: { X: clamp(hitX, x + gap, x + 1 - gap), Y: clamp(hitY, y + gap, y + 1 - gap) }, clear: false }
  }
  return { end: { X: to.X, Y: to.Y }, clear: true }
}

function valid({ X, Y }: Point): boolean {
  return abs(X) <= maxCoordinate && abs(Y) <= maxCoordinate
}

function clamp(value: number, low: number, high: number): number {
  return min(max(value, low), high)
}

/** Returns the first and last tile along one axis that a body may cover once its position is rounded. */
function covered(start: number, at: number, radius: number): [number, number] {
  const low = at >= start ? max(at - rounding, start) : at - rounding
  const high = at <= start ? min(at + rounding, start) : at + rounding
  return [floor(low - radius + flush), floor(high + radius - flush)]
}

/** Moves a body along one axis, up to the first blocked row or column ahead of its center. */
function advance(at: number, by: number, radius: number, blocked: (i: number) => boolean): number {
  const to = at + by
  const reach = radius + gap

  if (by > 0) {
    for (let i = floor(at) + 1; i <= floor(to + reach); i++) {
      if (blocked(i)) return max(at, min(to, i - reach))
    }
  } else if (by < 0) {
    for (let i = floor(at) - 1; i >= floor(to - reach); i--) {
      if (blocked(i)) return min(at, max(to, i + 1 + reach))
    }
  }
  return to
}

/** Reports whether a column blocks a body. A row does not count if the body's side is already in a wall there. */
function stops(walls: Walls, x: number, top: number, bottom: number, atX: number, atY: number): boolean {
  for (let y = top; y <= bottom; y++) {
    if (walls(x, y) && (y === floor(atY) || !walls(floor(atX), y))) return true
  }
  return false
}

/** Reports whether a neighboring tile is free, and can be reached without cutting a corner. */
function canStep(walls: Walls, x: number, y: number, nextX: number, nextY: number): boolean {
  if (x === nextX || y === nextY) return !walls(nextX, nextY)
  return !walls(nextX, nextY) && !walls(nextX, y) && !walls(x, nextY)
}
