// The grids that parents have, which decide in which zone a position is.

import type { Reader } from './codec.js'
import type { Entry, Place } from './entry.js'

interface Grid {
  Start: number
  Cols: number
  Rows: number
  Cell: number
  Hysteresis: number
}

interface Position {
  X: number
  Y: number
}

export class Grids {
  private grounds = new Map<string, Grid>()

  /** Takes in a Ground frame. */
  hear(r: Reader): void {
    const parent = r.id()
    this.grounds.delete(parent)
    if (r.nil()) return
    r.array()
    this.grounds.set(parent, { Start: r.int(), Cols: r.int(), Rows: r.int(), Cell: r.float(), Hysteresis: (r.int(), r.float()) })
  }

  clear(): void {
    this.grounds.clear()
  }

  /** Where an object goes whose position becomes v: undefined if it stays in its cell. */
  step(e: Entry, v?: Position, was?: Position): Place | undefined {
    const g = v && this.grounds.get(e.o.parent)
    const i = e.o.zone - (g?.Start ?? 0)
    if (!g || i < 0 || i >= g.Cols * g.Rows) return
    const h = g.Hysteresis / g.Cell
    const near = (at: number, cells: number, cell: number) => (at = at / g.Cell + cells / 2) >= cell - h && at <= cell + 1 + h
    const fits = (p: Position) => near(p.X, g.Cols, i % g.Cols) && near(p.Y, g.Rows, Math.floor(i / g.Cols))
    if (fits(v)) return
    const col = v.X / g.Cell + g.Cols / 2
    const row = v.Y / g.Cell + g.Rows / 2
    if (col >= 0 && col < g.Cols && row >= 0 && row < g.Rows) return { parent: e.o.parent, zone: g.Start + Math.floor(row) * g.Cols + Math.floor(col) }
    const [x, y] = [g.Cols * g.Cell / 2, g.Rows * g.Cell / 2]
    const beyond = (p: Position) => Math.hypot(Math.max(0, Math.abs(p.X) - x), Math.max(0, Math.abs(p.Y) - y))
    // The game may have put it outside. Steps count from there unless they lead further out.
    if (was && !fits(was) && beyond(v) <= beyond(was)) return
    throw new RangeError(`The position of ${e.kind.name} cannot be ${v.X}, ${v.Y}: it must be within ±${x}, ±${y}, the grid.`)
  }
}
