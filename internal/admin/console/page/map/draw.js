import { count, inOrder, title } from '../format.js'
import { colour } from '../theme.js'
import { stateOf } from './phase.js'

/** @import { Panel } from './layout.js' */
/** @import { Dot, Kind, Scene } from './scene.js' */
/** @typedef {CanvasRenderingContext2D} Pen */

const font = 'Inter, "Inter Variable", system-ui, sans-serif'
const mostLabels = 120
/** With more dots in view, they are squares, which a canvas fills several times faster than circles. */
const mostCircles = 1500
/** A zone that is not asleep has at least this many pixels each way, so that it can be found on a huge grid. */
const leastZone = 3

/**
 * Draws one frame, in CSS pixels.
 * @param {Pen} pen
 * @param {Scene} scene
 */
export function draw(pen, scene) {
  pen.globalAlpha = 1
  pen.fillStyle = colour('ground')
  pen.fillRect(0, 0, scene.width, scene.height)
  const panels = scene.layout.panels.filter(p => scene.shows(p))
  for (const panel of panels) drawPanel(pen, scene, panel)
  drawSight(pen, scene)
  drawDoors(pen, scene)
  drawDots(pen, scene)
}

/** @type {(pen: Pen, scene: Scene, panel: Panel) => void} */
function drawPanel(pen, scene, panel) {
  const { x, y, w, h } = scene.toScreen(panel)
  const { container } = panel
  const side = panel.cell * scene.scale
  const paged = container.paged && !scene.past // the history does not have the phases
  pen.fillStyle = colour(paged ? 'ground' : 'panel')
  pen.fillRect(x, y, w, h)

  const open = scene.eyes && new Set(scene.eyes.zones.filter(z => z.parent === container.id).map(z => z.zone))
  const cells = [...panel.zones.values()].flatMap(zone => {
    const cell = scene.layout.cellOf(container.id, zone.zone)
    return cell?.panel === panel && scene.shows(cell) ? { zone, r: scene.toScreen(cell) } : []
  })
  pen.globalAlpha = side < leastZone ? 1 : 0.2
  for (const { zone, r } of paged ? cells : []) {
    const tone = stateOf(container, zone)?.tone
    if (!tone) continue
    pen.fillStyle = colour(tone)
    pen.fillRect(r.x, r.y, Math.max(r.w, leastZone), Math.max(r.h, leastZone))
  }
  pen.fillStyle = colour('heat')
  for (const { zone, r } of scene.past ? [] : cells.filter(c => c.zone.updates > 0)) {
    pen.globalAlpha = (0.04 + 0.46 * zone.updates / scene.hottest) * (open && !open.has(zone.zone) ? 0.45 : 1)
    pen.fillRect(r.x, r.y, r.w, r.h)
  }
  pen.globalAlpha = 1
  pen.fillStyle = colour('dim')
  pen.font = `10px ${font}`
  for (const { zone, r } of cells) {
    if (side > 110) pen.fillText(`zone ${zone.zone}${scene.past || !zone.updates ? '' : ` · ${count(zone.updates)}/s`}`, r.x + 5, r.y + 13)
    if (side > 24 && !scene.past && !scene.listed.has(container.id)) pen.fillText(count(zone.objects), r.x + 5, r.y + r.h - 6)
  }

  pen.lineWidth = 1
  if (side >= 5) {
    pen.beginPath()
    for (let i = Math.max(1, Math.ceil(-x / side)); i * side < Math.min(w - 1, scene.width - x); i++) {
      pen.moveTo(crisp(x + i * side), Math.max(y, 0))
      pen.lineTo(crisp(x + i * side), Math.min(y + h, scene.height))
    }
    for (let i = Math.max(1, Math.ceil(-y / side)); i * side < Math.min(h - 1, scene.height - y); i++) {
      pen.moveTo(Math.max(x, 0), crisp(y + i * side))
      pen.lineTo(Math.min(x + w, scene.width), crisp(y + i * side))
    }
    pen.strokeStyle = colour('line')
    pen.stroke()
  }
  pen.strokeStyle = colour('edge')
  pen.strokeRect(crisp(x), crisp(y), Math.round(w), Math.round(h))

  if (w + Math.min(x, 0) < 60) return
  const left = x < 0 ? 16 : x, top = y < 0 ? 22 : y - 5 // the name stays in view when the corner does not
  pen.font = `500 11px ${font}`
  pen.fillStyle = colour('text')
  const name = shorten(pen, title(container), x + w - left)
  pen.fillText(name, left, top)
  const rest = `${count(container.objects)} objects`
  const used = pen.measureText(name).width + 8
  pen.font = `11px ${font}`
  pen.fillStyle = colour('dim')
  if (!scene.past && used + pen.measureText(rest).width < x + w - left) pen.fillText(rest, left + used, top)
}

/**
 * Outlines the zones that a player has open, and the selected zone.
 * @type {(pen: Pen, scene: Scene) => void}
 */
function drawSight(pen, scene) {
  const cut = scene.selected.lastIndexOf('/')
  const selected = cut < 0 ? [] : [{ parent: scene.selected.slice(0, cut), zone: Number(scene.selected.slice(cut + 1)) }]
  for (const [zones, stroke] of /** @type {const} */ ([[scene.eyes?.zones ?? [], 'accent'], [selected, 'text']])) {
    // A side that two cells share is inside of the area.
    /** @type {Map<string, [number, number, number, number]>} */
    const sides = new Map()
    pen.globalAlpha = 0.07
    pen.fillStyle = colour(stroke)
    for (const { parent, zone } of zones) {
      const cell = scene.layout.cellOf(parent, zone)
      if (!cell) continue
      const r = scene.toScreen(cell)
      pen.fillRect(r.x, r.y, r.w, r.h)
      const l = Math.round(r.x + 1e-3), t = Math.round(r.y + 1e-3), e = Math.round(r.x + r.w + 1e-3), b = Math.round(r.y + r.h + 1e-3)
      for (const side of /** @type {[number, number, number, number][]} */ ([[l, t, e, t], [l, b, e, b], [l, t, l, b], [e, t, e, b]])) {
        if (!sides.delete(String(side))) sides.set(String(side), side)
      }
    }
    pen.globalAlpha = 1
    pen.beginPath()
    for (const [x1, y1, x2, y2] of sides.values()) {
      pen.moveTo(x1, y1)
      pen.lineTo(x2, y2)
    }
    pen.lineWidth = 2
    pen.lineCap = 'square'
    pen.strokeStyle = colour(stroke)
    pen.stroke()
  }
}

/**
 * Connects the zones on both sides of each door. In a world with many doors, only those of the selected object are drawn.
 * @type {(pen: Pen, scene: Scene) => void}
 */
function drawDoors(pen, scene) {
  const all = scene.layout.panels.filter(p => p.container.doors.length > 0 && p === scene.layout.byContainer.get(p.container.id)?.[0])
  pen.lineWidth = 1
  pen.setLineDash([2, 4])
  for (const { container } of all) {
    const chosen = container.id === scene.selected
    if (all.length > 24 && !chosen) continue
    pen.strokeStyle = colour(chosen ? 'text' : 'dim')
    pen.globalAlpha = chosen ? 0.9 : 0.4
    for (const door of container.doors) {
      const from = scene.layout.cellOf(container.id, door.from), to = scene.layout.cellOf(door.parent, door.zone)
      if (!from || !to || !scene.shows(from) && !scene.shows(to)) continue
      const house = scene.dots.get(container.id)
      const a = scene.toScreen(from)
      const b = scene.toScreen(house?.parent === door.parent && house.object.zone === door.zone ? { x: house.x, y: house.y, w: 0, h: 0 } : to)
      const bx = b.x + b.w / 2, by = b.y + b.h / 2, ax = bx < a.x ? a.x : a.x + a.w, ay = a.y + a.h / 2
      pen.beginPath()
      pen.moveTo(ax, ay)
      pen.bezierCurveTo((ax + bx) / 2, ay, (ax + bx) / 2, by, bx, by)
      pen.stroke()
    }
  }
  pen.setLineDash([])
  pen.globalAlpha = 1
}

/** @typedef {{dot: Dot, x: number, y: number}} Point A dot in view, in pixels. */

/** @type {(pen: Pen, scene: Scene) => void} */
function drawDots(pen, scene) {
  const { scale, width, height, eyes } = scene
  const t = scene.progress(), left = width / 2 - scene.x * scale, top = height / 2 - scene.y * scale
  /** @type {Point[]} */
  const marked = []
  let total = 0
  const groups = scene.kinds.map(kind => {
    const seen = /** @type {Point[]} */ ([]), unseen = /** @type {Point[]} */ ([])
    for (const dot of kind.dots) {
      const x = (dot.fromX + (dot.x - dot.fromX) * t) * scale + left, y = (dot.fromY + (dot.y - dot.fromY) * t) * scale + top
      if (x < -8 || y < -8 || x > width + 8 || y > height + 8) continue
      const { id } = dot.object, point = { dot, x, y };
      (!eyes || eyes.sees.has(id) ? seen : unseen).push(point)
      if (id === scene.selected || scene.marked.has(id) || eyes?.owns.has(id)) marked.push(point)
      total++
    }
    return { kind, seen, unseen }
  })

  const radius = Math.max(1.2, Math.min(5, 0.05 * Math.sqrt(width * height / (total + 1))))
  for (const { kind, seen, unseen } of groups) {
    pen.globalAlpha = 0.38
    fill(pen, scene, kind, unseen, radius, total)
    pen.globalAlpha = 1
    fill(pen, scene, kind, seen, radius, total)
  }

  pen.lineWidth = 1.5
  for (const { dot, x, y } of marked) {
    pen.strokeStyle = colour(dot.object.id === scene.selected ? 'text' : 'accent')
    pen.beginPath()
    pen.arc(x, y, radius + 5, 0, 2 * Math.PI)
    pen.stroke()
  }
  const inSight = groups.toReversed().flatMap(g => g.seen)
  const named = inSight.length > mostLabels ? [] : inSight.filter(p => p.dot.object.name || total <= 30)
  drawLabels(pen, marked, named, radius)
}

/**
 * Draws containers as squares, and objects whose position is unknown as rings.
 * @type {(pen: Pen, scene: Scene, kind: Kind, points: Point[], radius: number, total: number) => void}
 */
function fill(pen, scene, kind, points, radius, total) {
  const r = kind.owned ? radius : Math.max(1, radius * 0.75)
  pen.fillStyle = pen.strokeStyle = colour(kind.colour)
  pen.lineWidth = 1.2
  for (const { dot, x, y } of points) {
    if (total > mostCircles) {
      pen.fillRect(Math.round(x - r), Math.round(y - r), Math.round(2 * r), Math.round(2 * r))
    } else if (scene.layout.byContainer.has(dot.object.id)) {
      pen.fillRect(x - r - 2, y - r - 2, 2 * r + 4, 2 * r + 4)
    } else {
      pen.beginPath()
      pen.arc(x, y, r, 0, 2 * Math.PI)
      if (dot.exact) pen.fill()
      else pen.stroke()
    }
  }
}

/**
 * Writes names beside dots, and leaves out those that would cover another.
 * @type {(pen: Pen, marked: Point[], others: Point[], radius: number) => void}
 */
function drawLabels(pen, marked, others, radius) {
  /** @type {{x: number, y: number, w: number}[]} */
  const taken = []
  pen.lineWidth = 3
  pen.lineJoin = 'round'
  pen.strokeStyle = colour('panel')
  for (const [i, point] of [...marked, ...others].entries()) {
    const strong = i < marked.length
    pen.font = strong ? `600 12px ${font}` : `10.5px ${font}`
    const text = shorten(pen, inOrder(point.dot.object.name || point.dot.object.class), 140)
    const x = point.x + radius + (strong ? 9 : 4), y = point.y + 4, w = pen.measureText(text).width
    if (taken.some(o => x < o.x + o.w + 4 && o.x < x + w + 12 && Math.abs(o.y - y) < 13)) continue
    taken.push({ x, y, w })
    pen.globalAlpha = strong ? 1 : 0.5
    pen.strokeText(text, x, y)
    pen.globalAlpha = strong ? 1 : 0.8
    pen.fillStyle = colour('text')
    pen.fillText(text, x, y)
  }
  pen.globalAlpha = 1
}

/** @type {(pen: Pen, text: string, width: number) => string} */
function shorten(pen, text, width) {
  const full = pen.measureText(text).width
  return full <= width ? text : `${text.slice(0, Math.max(1, Math.floor(text.length * width / full) - 2))}…`
}

/** Returns the middle of a pixel, where a thin line is sharp. @param {number} n */
const crisp = n => Math.round(n) + 0.5
