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

  /** Where an object goes whose position is v: undefined if it stays in its cell. */
  step(e: Entry, v?: { X: number; Y: number }): Place | undefined {
    const g = v && this.grounds.get(e.o.parent)
    const i = e.o.zone - (g?.Start ?? 0)
    if (!g || i < 0 || i >= g.Cols * g.Rows) return
    const col = v.X / g.Cell + g.Cols / 2
    const row = v.Y / g.Cell + g.Rows / 2
    const h = g.Hysteresis / g.Cell
    const inside = (at: number, cell: number) => at >= cell - h && at <= cell + 1 + h
    if (inside(col, i % g.Cols) && inside(row, Math.floor(i / g.Cols))) return
    if (!(col >= 0 && col < g.Cols && row >= 0 && row < g.Rows)) throw new RangeError(`The position of ${e.kind.name} cannot be ${v.X}, ${v.Y}: it must be within ±${g.Cols * g.Cell / 2}, ±${g.Rows * g.Cell / 2}, the grid.`)
    return { parent: e.o.parent, zone: g.Start + Math.floor(row) * g.Cols + Math.floor(col) }
  }
}
