// Places the world's containers on one plane. A grid is drawn with its cells, all other zones as rooms, and what is below a root stands
// beside it. The plane's unit has no meaning: a large grid is 1000 wide.

/** @import { Container, MapGrid, MapObject, MapZone } from '../shapes.js' */

/** @typedef {{x: number, y: number, w: number, h: number}} Rect */

/**
 * A block of square cells: the grid of a container, or its other zones.
 * @typedef {Rect & {container: Container, grid?: MapGrid, rooms: number[], cols: number, cell: number, zones: Map<number, MapZone>}} Panel
 */

const gap = 42
export const roomSize = 218

/** Remembers what keeps the picture still between polls: rooms that are empty for a moment, and how far positions in a room have reached. */
export class Layout {
  /** @type {Panel[]} */
  panels = []
  /** @type {Map<string, Panel[]>} by container */
  byContainer = new Map()
  /** @type {Rect} */
  bounds = { x: 0, y: 0, w: 1, h: 1 }
  /** Larger values of Y, and so the later rows of a grid, are higher on the screen. */
  yUp = false
  /** @type {Map<string, {rooms: Set<number>, reach: Map<number, Rect>}>} by container */
  #known = new Map()

  /**
   * @param {Container[]} containers
   * @param {Map<string, MapObject[]>} children by parent; those of the past may be in zones that are empty now
   */
  arrange(containers, children) {
    const byID = new Map(containers.map(c => [c.id, c]))
    for (const id of this.#known.keys()) if (!byID.has(id)) this.#known.delete(id)
    this.byContainer = new Map(containers.map(c => [c.id, this.#panelsOf(c, children.get(c.id) ?? [], byID.has(c.parent ?? ''))]))
    const families = Map.groupBy([...this.byContainer.values()].flat(), p => rootOf(p.container, byID))
    const blocks = [...families.values()].map(panels => {
      // By zone, so that the lines to their doors cross less.
      panels.sort((a, b) => b.w * b.h - a.w * a.h || a.container.zone - b.container.zone)
      return { panels, ...pack(panels) }
    })
    blocks.sort((a, b) => b.w * b.h - a.w * a.h)
    this.bounds = pack(blocks)
    this.panels = blocks.flatMap(block => block.panels.map(p => Object.assign(p, { x: p.x + block.x, y: p.y + block.y })))
  }

  /**
   * @param {Container} container
   * @param {MapObject[]} children
   * @param {boolean} inner it is below another container
   * @returns {Panel[]}
   */
  #panelsOf(container, children, inner) {
    const known = this.#known.get(container.id) ?? { rooms: new Set(), reach: new Map() }
    this.#known.set(container.id, known)
    const { grid } = container
    const zones = new Map(container.zones.map(z => [z.zone, z]))
    if (known.rooms.size > 2 * zones.size + 8) known.rooms.clear() // a game that makes a zone for each match
    for (const zone of [...zones.keys(), ...container.doors.map(d => d.from), ...children.map(o => o.zone)]) {
      if (!grid || !inGrid(grid, zone)) known.rooms.add(zone)
    }
    const panels = []
    if (grid) {
      const cell = Math.min(roomSize, (inner ? 2 * roomSize + gap : 1000) / Math.max(grid.cols, grid.rows))
      panels.push({ container, grid, rooms: [], zones, cols: grid.cols, cell, x: 0, y: 0, w: cell * grid.cols, h: cell * grid.rows })
    }
    if (known.rooms.size) {
      const rooms = [...known.rooms].toSorted((a, b) => a - b)
      const cols = Math.ceil(Math.sqrt(rooms.length))
      const cell = Math.min(roomSize, (inner || grid ? roomSize * Math.sqrt(cols) : 1000) / cols)
      panels.push({ container, rooms, zones, cols, cell, x: 0, y: 0, w: cell * cols, h: cell * Math.ceil(rooms.length / cols) })
    }
    return panels
  }

  /**
   * Returns the cell of a location, if it is on the map.
   * @param {string} parent
   * @param {number} zone
   * @returns {Rect & {panel: Panel} | undefined}
   */
  cellOf(parent, zone) {
    for (const panel of this.byContainer.get(parent) ?? []) {
      const i = panel.grid ? (inGrid(panel.grid, zone) ? zone - panel.grid.start : -1) : panel.rooms.indexOf(zone)
      if (i >= 0) return { panel, x: panel.x + i % panel.cols * panel.cell, y: panel.y + this.#row(panel, Math.floor(i / panel.cols)) * panel.cell, w: panel.cell, h: panel.cell }
    }
    return undefined
  }

  /** Turns a row of a grid into a row on the screen, and back. @type {(panel: Panel, row: number) => number} */
  #row({ grid }, row) { return grid && this.yUp ? grid.rows - 1 - row : row }

  /**
   * Returns the location at a point of the plane.
   * @param {number} x
   * @param {number} y
   */
  locationAt(x, y) {
    const panel = this.panels.find(p => x >= p.x && x < p.x + p.w && y >= p.y && y < p.y + p.h)
    if (!panel) return undefined
    const i = this.#row(panel, Math.floor((y - panel.y) / panel.cell)) * panel.cols + Math.floor((x - panel.x) / panel.cell)
    const zone = panel.grid ? panel.grid.start + i : panel.rooms[i]
    return zone === undefined ? undefined : { panel, zone }
  }

  /**
   * Calls put with the point of each child of a container. exact is false if only its zone is known.
   * @param {string} parent
   * @param {MapObject[]} objects
   * @param {(object: MapObject, x: number, y: number, exact: boolean) => void} put
   */
  place(parent, objects, put) {
    const down = this.yUp ? -1 : 1
    for (const [zone, inZone] of Map.groupBy(objects, o => o.zone)) {
      const cell = this.cellOf(parent, zone)
      if (!cell) continue
      const { grid, x, y, w, h } = cell.panel
      const reach = grid ? undefined : this.#reach(parent, zone, inZone)
      for (const o of inZone) {
        if (o.x !== undefined && o.y !== undefined && grid) {
          put(o, x + w / 2 + o.x / grid.cell * cell.w, y + h / 2 + down * o.y / grid.cell * cell.w, true)
        } else if (o.x !== undefined && o.y !== undefined && reach) {
          const scale = 0.8 * cell.w / Math.max(reach.w, reach.h, 1e-9)
          put(o, cell.x + cell.w / 2 + (o.x - reach.x - reach.w / 2) * scale, cell.y + cell.h / 2 + down * (o.y - reach.y - reach.h / 2) * scale, true)
        } else {
          const n = hash(o.id)
          put(o, cell.x + cell.w * (0.12 + 0.76 * (n & 0xffff) / 0xffff), cell.y + cell.h * (0.12 + 0.76 * (n >>> 16) / 0xffff), false)
        }
      }
    }
  }

  /**
   * Returns the bounds of all positions that were seen in a room. The schema does not say how large a room is.
   * @param {string} parent
   * @param {number} zone
   * @param {MapObject[]} objects
   */
  #reach(parent, zone, objects) {
    const reaches = this.#known.get(parent)?.reach
    let r = reaches?.get(zone)
    for (const { x, y } of objects) {
      if (x === undefined || y === undefined) continue
      r ??= { x, y, w: 0, h: 0 }
      const left = Math.min(r.x, x), top = Math.min(r.y, y)
      r = { x: left, y: top, w: Math.max(r.x + r.w, x) - left, h: Math.max(r.y + r.h, y) - top }
    }
    if (r) reaches?.set(zone, r)
    return r
  }
}

/** @type {(grid: MapGrid, zone: number) => boolean} */
const inGrid = (grid, zone) => zone >= grid.start && zone - grid.start < grid.cols * grid.rows

/**
 * @param {Container} container
 * @param {Map<string, Container>} byID
 */
function rootOf(container, byID) {
  // The daemons answer at different moments, so their answers together may show a cycle.
  for (let depth = 0, parent; depth < 64 && (parent = byID.get(container.parent ?? '')); depth++) container = parent
  return container.id
}

/**
 * Moves rectangles, the largest first, into columns that fill a wide screen, and returns their bounds.
 * @param {Rect[]} rects
 */
function pack(rects) {
  const area = rects.reduce((sum, r) => sum + (r.w + gap) * (r.h + gap), 0)
  const height = Math.max(rects[0]?.h ?? 0, Math.sqrt(area / 1.6))
  const bounds = { x: 0, y: 0, w: 1, h: 1 }
  let x = 0, y = 0
  for (const r of rects) {
    if (y > 0 && y + r.h > height + 1) [x, y] = [bounds.w + gap, 0]
    Object.assign(r, { x, y })
    y += r.h + gap
    bounds.w = Math.max(bounds.w, x + r.w)
    bounds.h = Math.max(bounds.h, r.y + r.h)
  }
  return bounds
}

/**
 * FNV-1a with a final mix, because ids differ in few digits.
 * @param {string} text
 */
function hash(text) {
  let n = 0x811c9dc5
  for (let i = 0; i < text.length; i++) n = Math.imul(n ^ text.charCodeAt(i), 0x01000193)
  n = Math.imul(n ^ n >>> 15, 0x2c1b3c6d)
  return (n ^ n >>> 13) >>> 0
}
