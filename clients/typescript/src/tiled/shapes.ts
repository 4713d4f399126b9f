// Finds the tiles under a shape. internal/tiledmap/shapes.go does the same for the server: change both together.
// Both round their numbers so that sums and products are exact, and every machine finds the same walls.

import type { MapObject, Pixel } from './format.js'

/** The corners of a polygon, or the two ends of a line. */
export type Shape = Pixel[]

const { abs, floor, max, min } = Math

/** Returns the nearest multiple of 1/steps. */
function round(x: number, steps: number) {
  return floor(x * steps + 0.5) / steps
}

function sincos(degrees: number): [number, number] {
  const angle = degrees * Math.PI / 180
  return [round(Math.sin(angle), 1 << 20), round(Math.cos(angle), 1 << 20)]
}

export function rectangle(x: number, y: number, width: number, height: number): Shape {
  return [{ x, y }, { x: x + width, y }, { x: x + width, y: y + height }, { x, y: y + height }]
}

function ellipse(width: number, height: number): Shape {
  return Array.from({ length: 36 }, (_, i) => {
    const [sin, cos] = sincos(10 * i)
    return { x: (1 + cos) * width / 2, y: (1 + sin) * height / 2 }
  })
}

export function moved(shapes: Shape[], move: (p: Pixel) => Pixel) {
  return shapes.map(shape => shape.map(move))
}

/** Applies an object's rotation and position to one of its points. */
export function place(object: MapObject, p: Pixel): Pixel {
  const [sin, cos] = sincos(object.rotation ?? 0)
  const x = round(p.x, 256), y = round(p.y, 256)
  return { x: (object.x ?? 0) + (x * cos - y * sin), y: (object.y ?? 0) + (x * sin + y * cos) }
}

/** Returns the outline of an object that is no tile. A point has none. */
export function shapesOf(object: MapObject): Shape[] {
  const { polygon, polyline, width = 0, height = 0 } = object
  const placed = (shapes: Shape[]) => moved(shapes, p => place(object, p))

  if (polygon?.length) return placed([polygon])
  if (polyline?.length) return placed(polyline.slice(1).map((end, i) => [polyline[i]!, end]))
  if (!width && !height) return []
  return placed([object.ellipse ? ellipse(width, height) : rectangle(0, 0, width, height)])
}

/**
 * Yields the index of each tile of a map that a shape reaches into. A tile has side pixels. spend is told of the work
 * before it is done.
 */
export function* tilesUnder(shapes: Shape[], side: number, columns: number, rows: number, spend: (n: number) => void) {
  for (const shape of moved(shapes, p => ({ x: round(p.x, 1), y: round(p.y, 1) })).map(thickened)) {
    const { left, top, right, bottom } = bounds(shape)

    for (let y = max(floor(top / side), 0); y < min(bottom / side, rows); y++) {
      spend(shape.length)
      const edges = edgesBetween(shape, y * side, (y + 1) * side)

      for (let x = max(floor(left / side), 0); x < min(right / side, columns); x++) {
        spend(edges.length + 1)
        if (overlaps(edges, { x: (x + 0.5) * side, y: (y + 0.5) * side }, side / 2)) yield y * columns + x
      }
    }
  }
}

/** Widens a line to a pixel, since a line between two tiles would reach into neither. */
function thickened(shape: Shape) {
  const { left, top, right, bottom } = bounds(shape)
  return left === right || top === bottom ? rectangle(left, top, max(right - left, 1), max(bottom - top, 1)) : shape
}

function bounds(shape: Shape) {
  let left = Infinity, top = Infinity, right = -Infinity, bottom = -Infinity
  for (const { x, y } of shape) {
    left = min(left, x)
    top = min(top, y)
    right = max(right, x)
    bottom = max(bottom, y)
  }
  return { left, top, right, bottom }
}

interface Edge {
  from: Pixel
  to: Pixel
}

/** Returns the edges that reach between two heights. No others matter to the squares of that row. */
function edgesBetween(shape: Shape, top: number, bottom: number) {
  const edges: Edge[] = []
  let from = shape.at(-1)!
  for (const to of shape) {
    if (min(from.y, to.y) < bottom && max(from.y, to.y) > top) edges.push({ from, to })
    from = to
  }
  return edges
}

/** Reports whether an edge passes through a square, or the edges surround it. half is half of the square's side. */
function overlaps(edges: Edge[], middle: Pixel, half: number) {
  let inside = false
  for (const { from, to } of edges) {
    const ax = from.x - middle.x, ay = from.y - middle.y
    const bx = to.x - middle.x, by = to.y - middle.y
    const cross = ax * by - ay * bx

    const near = min(ax, bx) < half && max(ax, bx) > -half
    if (near && abs(cross) < half * (abs(bx - ax) + abs(by - ay))) return true

    const passesRight = (ay > 0) !== (by > 0) && (cross > 0) === (by > 0)
    if (passesRight) inside = !inside
  }
  return inside
}
