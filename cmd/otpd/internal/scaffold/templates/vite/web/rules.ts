// What the page shares with game.go. Change both together: go test compares them.

export type Point = { X: number; Y: number }

const speed = 6
const edge = 20

const clamp = (v: number) => Math.max(-edge, Math.min(edge, v))

/** Applies one input, exactly as the server will. */
export function step(body: Point, stick: Point): Point {
  return { X: clamp(body.X + stick.X * speed / 30), Y: clamp(body.Y + stick.Y * speed / 30) }
}
