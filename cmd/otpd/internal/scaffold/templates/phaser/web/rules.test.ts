// game_test.go runs this step on random inputs, and compares it with the server's.

import type { Point } from '@otpd/client/tiles'
import * as rules from './rules'

/** Every tile is a wall, except for the free ones. */
export function step(body: Point, stick: Point, free: Point[]) {
  return rules.step(body, stick, (x, y) => !free.some(({ X, Y }) => X === x && Y === y))
}
