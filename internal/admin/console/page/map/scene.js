import { frameOf } from './frame.js'
import { Layout, roomSize } from './layout.js'

/** @import { Container, Eyes, MapObject } from '../shapes.js' */
/** @import { Rect } from './layout.js' */

/**
 * An object on the plane. It glides from (fromX, fromY) to (x, y) until the next poll.
 * @typedef {{object: MapObject, parent: string, x: number, y: number, fromX: number, fromY: number, exact: boolean}} Dot
 */

/** Dots of one class, and whether sessions own them. */
/** @typedef {{name: string, owned: boolean, colour: string, dots: Dot[]}} Kind */

const glideTime = 1000 // ms; the time between polls
const classColours = 6
const still = matchMedia('(prefers-reduced-motion: reduce)')

/** What the map shows, and from where. It knows nothing of the canvas or the daemon. */
export class Scene {
  layout = new Layout()
  /** @type {Map<string, Dot>} by id */
  dots = new Map()
  /** @type {Kind[]} in the order in which they are drawn */
  kinds = []
  /** @type {Set<string>} the containers whose children are known */
  listed = new Set()
  /** @type {{sees: Set<string>, owns: Set<string>, zones: Eyes['zones']} | undefined} */
  eyes
  /** The id of an object, or PARENT/ZONE. */
  selected = ''
  /** @type {Set<string>} what the player in the inspector owns */
  marked = new Set()
  /** It shows a moment of the history, for which there is no traffic. */
  past = false
  /** The most updates per second of any zone, but so many that a quiet world looks quiet. */
  hottest = 10

  // The camera: the point of the plane in the middle of the canvas, and pixels per unit. It fits the objects until the user moves it.
  x = 0
  y = 0
  scale = 1
  width = 1
  height = 1
  fitted = true

  /** @type {import('./frame.js').Cell[]} */
  #occupied = []
  /** @type {Rect | undefined} what the camera was last fitted to */
  #frame
  #movedAt = -Infinity
  /** @type {Map<string, string>} */
  #colours = new Map()

  /**
   * @param {Container[]} containers
   * @param {Map<string, MapObject[]>} children by parent
   */
  update(containers, children) {
    const progress = this.progress()
    const before = this.dots
    let moves = false
    this.layout.arrange(containers, children)
    this.dots = new Map()
    this.listed = new Set(children.keys())
    for (const [parent, objects] of children) {
      this.layout.place(parent, objects, (object, x, y, exact) => {
        const old = before.get(object.id)
        const glides = old?.parent === parent && old.exact && exact
        const fromX = glides ? old.fromX + (old.x - old.fromX) * progress : x
        const fromY = glides ? old.fromY + (old.y - old.fromY) * progress : y
        moves ||= Math.abs(x - fromX) + Math.abs(y - fromY) > 1 / this.scale
        this.dots.set(object.id, { object, parent, x, y, fromX, fromY, exact })
      })
    }
    this.#movedAt = moves && !still.matches ? performance.now() : -Infinity
    this.hottest = containers.reduce((most, c) => c.zones.reduce((m, z) => Math.max(m, z.updates), most), 10)
    this.#sort()
    this.#occupied = containers.flatMap(c => this.#cellsOf(c, children.get(c.id)))
    this.refit()
  }

  /** Returns the cells that have objects. @param {Container} container @param {MapObject[]} [children] */
  #cellsOf(container, children) {
    const zones = this.past && children // a container's own counts are those of the present
      ? [...Map.groupBy(children, o => o.zone)].map(([zone, all]) => ({ zone, objects: all.length }))
      : container.zones

    return zones.flatMap(({ zone, objects }) => {
      const cell = objects > 0 && this.layout.cellOf(container.id, zone)
      return cell ? { ...cell, objects } : []
    })
  }

  #sort() {
    const groups = Map.groupBy(this.dots.values(), d => (d.object.owner ? '~' : '') + d.object.class) // players sort last, and are on top
    // The most common class gets the first colour, which is the quietest.
    for (const [key] of [...groups].toSorted(([, a], [, b]) => b.length - a.length)) {
      if (!key.startsWith('~') && !this.#colours.has(key)) this.#colours.set(key, `class-${this.#colours.size % classColours}`)
    }
    this.kinds = [...groups].toSorted(([a], [b]) => a < b ? -1 : 1).map(([key, dots]) => {
      const owned = key.startsWith('~')
      return { name: owned ? key.slice(1) : key, owned, colour: this.#colours.get(key) ?? 'player', dots }
    })
  }

  /** @param {Pick<Eyes, 'objects' | 'zones'> | undefined} eyes */
  lookThrough(eyes) {
    this.eyes = eyes && {
      sees: new Set(eyes.objects.filter(o => o.in_view || o.owned || o.watched).map(o => o.id)),
      owns: new Set(eyes.objects.filter(o => o.owned).map(o => o.id)),
      zones: eyes.zones,
    }
  }

  /** Returns how far the dots have come, from 0 to 1. */
  progress() { return Math.min(1, (performance.now() - this.#movedAt) / glideTime) }

  /** Lets the dots jump to where they are going. */
  settle() { this.#movedAt = -Infinity }

  /** Shows the zones that have objects, from now on. */
  fit() {
    this.fitted = true
    this.#frame = undefined
    this.refit()
  }

  /** Follows a change of the world or of the canvas, unless the user has moved the camera. */
  refit() {
    if (!this.fitted) return
    this.#frame = frameOf(this.#occupied, this.layout.bounds, this.#frame)
    this.#show(this.#frame)
  }

  showWorld() {
    this.fitted = false
    this.#show(this.layout.bounds)
  }

  /** @param {Rect} rect */
  #show({ x, y, w, h }) {
    const smallest = this.layout.panels.reduce((side, p) => Math.min(side, p.cell), roomSize)
    this.scale = Math.max(1e-3, Math.min((this.width - 40) / w, (this.height - 84) / h, 1.5 * roomSize / smallest))
    this.x = x + w / 2
    this.y = y + h / 2 + 8 / this.scale
  }

  /** Counts the objects whose zones are out of view. */
  outOfView() { return this.#occupied.reduce((sum, cell) => this.shows(cell) ? sum : sum + cell.objects, 0) }

  /** Moves the picture by pixels. @type {(dx: number, dy: number) => void} */
  pan(dx, dy) {
    this.x -= dx / this.scale
    this.y -= dy / this.scale
    this.fitted = false
  }

  /**
   * Zooms around a pixel.
   * @param {number} factor
   */
  zoom(factor, px = this.width / 2, py = this.height / 2) {
    const { x, y } = this.toPlane(px, py)
    const { w, h } = this.layout.bounds
    this.scale = Math.max(Math.min(this.scale, 200 / Math.max(w, h)), Math.min(this.scale * factor, 2000))
    this.x = x - (px - this.width / 2) / this.scale
    this.y = y - (py - this.height / 2) / this.scale
    this.fitted = false
  }

  /**
   * Moves close to a cell, with a point in the middle.
   * @param {Rect} cell
   */
  approach(cell, { x, y } = { x: cell.x + cell.w / 2, y: cell.y + cell.h / 2 }) {
    Object.assign(this, { x, y, scale: Math.min(this.width, this.height) / (3.4 * cell.w), fitted: false })
  }

  /** @type {(px: number, py: number) => {x: number, y: number}} */
  toPlane(px, py) { return { x: this.x + (px - this.width / 2) / this.scale, y: this.y + (py - this.height / 2) / this.scale } }

  /** @param {Rect} r */
  toScreen(r) {
    const s = this.scale
    return { x: (r.x - this.x) * s + this.width / 2, y: (r.y - this.y) * s + this.height / 2, w: r.w * s, h: r.h * s }
  }

  /** @param {Rect} r on the plane */
  shows(r) {
    const { x, y, w, h } = this.toScreen(r)
    return x + w >= 0 && y + h >= 0 && x <= this.width && y <= this.height
  }

  /**
   * Returns the containers whose children are worth asking for: those that are largest on the screen.
   * @param {number} most
   */
  wanted(most) {
    const panels = this.layout.panels.filter(p => p.w * this.scale >= 24 && this.shows(p)).toSorted((a, b) => b.w * b.h - a.w * a.h)
    return [...new Set(panels.filter(p => this.past || p.container.objects > 0).map(p => p.container.id))].slice(0, most)
  }

  /** Returns the dot at a pixel. @type {(px: number, py: number) => Dot | undefined} */
  dotAt(px, py) {
    const { x, y } = this.toPlane(px, py)
    const t = this.progress()
    let nearest, least = (10 / this.scale) ** 2
    for (const d of this.dots.values()) {
      const distance = (d.fromX + (d.x - d.fromX) * t - x) ** 2 + (d.fromY + (d.y - d.fromY) * t - y) ** 2
      if (distance <= least) [nearest, least] = [d, distance]
    }
    return nearest
  }
}
