// The rules that the page shares with game.go and slime.go. Change both sides together. Lengths are in tiles.

import { slide, type Point, type Walls } from '@otpd/client/tiles'

const stride = 0.15
const diagonalStride = 0.11
const halfWidth = 0.3
export const fullHealth = 5
export const firstWood = 5
export const hopTime = 500

/** Applies one input, exactly as the server will. */
export function step(body: Point, stick: Point, walls: Walls): Point {
  const length = stick.X && stick.Y ? diagonalStride : stride
  return slide(walls, body, { X: stick.X * length, Y: stick.Y * length }, halfWidth)
}

/** Returns the first tile in a direction that an avatar does not touch. */
export function tileAhead({ X, Y }: Point, facing: Point): Point {
  return { X: Math.floor(X + facing.X * (1 + halfWidth)), Y: Math.floor(Y + facing.Y * (1 + halfWidth)) }
}
