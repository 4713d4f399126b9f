// Draws the world. Nothing here talks to the server. Lengths are in metres.

import { amount, depth, distance, reach, ripeAfter, surface, wet } from './rules.js'

/** @import { Look, Player, Playing, Spot, Sprite, Thing, Wolf } from '../types/page.js' */

const canvas = /** @type {HTMLCanvasElement} */ (document.querySelector('canvas')), shade = document.createElement('canvas')
const c = /** @type {CanvasRenderingContext2D} */ (canvas.getContext('2d'))
const dark = /** @type {CanvasRenderingContext2D} */ (shade.getContext('2d'))
const camera = { X: 0, Y: 0, zoom: 1 }, turn = 2 * Math.PI, day = 240_000

/** @type {Record<string, string>} */
export const colours = {
  wood: '#d9a066', stone: '#b8bcc4', seeds: '#f2d16b', gems: '#7fe7f7',
  tree: '#d9a066', wall: '#d9a066', chest: '#d9a066', boat: '#d9a066', sack: '#d9a066', rock: '#b8bcc4', lamp: '#b8bcc4', crystal: '#7fe7f7', crop: '#9be564', wolf: '#e5605a',
}

/**
 * The place in the world of a point of the window.
 * @type {(point: { x: number, y: number }) => Spot}
 */
export const toWorld = ({ x, y }) => ({ X: camera.X + (x - innerWidth / 2) / camera.zoom, Y: camera.Y + (y - innerHeight / 2) / camera.zoom })

/**
 * A fixed random number from 0 to 1 for a tile, so that all players see the same scenery.
 * @type {(x: number, y: number, n?: number) => number}
 */
const noise = (x, y, n = 0) => Math.abs(Math.sin(x * 127.1 + y * 311.7 + n * 74.7) * 43758.5453) % 1

/** @type {(colour: string, x: number, y: number, rx: number, ry?: number) => void} */
function oval(colour, x, y, rx, ry = rx) {
  c.fillStyle = colour
  c.beginPath()
  c.ellipse(x, y, rx, ry, 0, 0, turn)
  c.fill()
}

/** @type {(colour: string, x: number, y: number, w: number, h: number) => void} */
function box(colour, x, y, w, h) {
  c.fillStyle = colour
  c.fillRect(x, y, w, h)
}

/** @type {(colour: string, ...xy: number[]) => void} */
function shape(colour, ...xy) {
  c.fillStyle = colour
  c.beginPath()
  for (let i = 0; i < xy.length; i += 2) c.lineTo(xy[i] ?? 0, xy[i + 1] ?? 0)
  c.fill()
}

/** @type {(text: string, x: number, y: number, colour?: string) => void} */
function label(text, x, y, colour = '#fff') {
  c.save()
  c.translate(x, y)
  c.scale(1 / camera.zoom, 1 / camera.zoom)
  Object.assign(c, { font: '600 13px system-ui, sans-serif', textAlign: 'center', lineWidth: 3, lineJoin: 'round', strokeStyle: '#000b', fillStyle: colour })
  c.strokeText(text, 0, 0)
  c.fillText(text, 0, 0)
  c.restore()
}

/** @type {(r: number) => void} */
const shadow = r => oval('#0003', 0, 0.3, r, r * 0.4)

/**
 * How each kind of thing looks, around its position.
 * @type {Record<string, Look> & { chest: Look }}
 */
const looks = {
  tree({ Pos }, _, game) {
    shadow(0.7)
    box('#6b4a32', -0.15, -0.4, 0.3, 0.75)
    if (distance({ X: Pos.X, Y: Pos.Y - 1.5 }, game.at(game.me)) < 1.8) c.globalAlpha = 0.55 // it would hide the player
    for (let i = 0; i < 3; i++) shape(`hsl(${125 + noise(Pos.X, Pos.Y) * 35} 42% ${24 + i * 5}%)`, -0.9 + i * 0.2, -0.2 - i * 0.5, 0, -1.35 - i * 0.5, 0.9 - i * 0.2, -0.2 - i * 0.5)
  },
  rock() {
    shadow(0.6)
    shape('#80858f', -0.55, 0.35, -0.45, -0.2, -0.1, -0.5, 0.35, -0.35, 0.55, 0.35)
    shape('#a7acb5', -0.45, -0.2, -0.1, -0.5, 0.35, -0.35, 0.05, 0)
  },
  crystal() {
    shadow(0.5)
    shape('#3fa9cf', -0.1, 0.35, -0.5, -0.2, -0.45, -0.55, -0.15, -0.3, 0.2, -0.2, 0.5, -0.4, 0.5, -0.05, 0.2, 0.35)
    shape('#a6f1ff', -0.12, 0.35, -0.2, -0.55, 0.02, -0.95, 0.22, -0.55, 0.15, 0.35)
  },
  wall() {
    box('#8a5f38', -0.5, -0.3, 1, 0.8)
    box('#c69558', -0.5, -0.9, 1, 0.6)
    for (const x of [-0.5, -0.17, 0.16]) box('#0002', x, -0.9, 0.04, 1.4)
  },
  chest({ Stock }) {
    shadow(0.55)
    box('#7d4f2a', -0.45, -0.15, 0.9, 0.5)
    box('#a86c38', -0.45, -0.45, 0.9, 0.3)
    for (const x of [-0.33, 0.25]) box('#4b3a2e', x, -0.45, 0.08, 0.8)
    box(Object.values(Stock ?? {}).some(Boolean) ? '#ffd166' : '#4b3a2e', -0.08, -0.24, 0.16, 0.2)
  },
  sack() {
    shadow(0.45)
    oval('#c9a877', 0, 0, 0.38)
    shape('#a8865a', 0, -0.25, -0.2, -0.6, 0.2, -0.6)
  },
  crop({ Since = new Date(0) }, now) {
    const grown = Math.max(0, Math.min(1, (now - Since.getTime()) / ripeAfter)), height = 0.25 + 0.6 * grown
    oval('#6b4a32', 0, 0.15, 0.45, 0.25)
    for (const x of [-0.25, 0, 0.25]) {
      shape(grown < 1 ? '#a8e56e' : '#d9b64a', x - 0.07, 0.2, x * 1.3, 0.2 - height, x + 0.07, 0.2)
      if (grown === 1) oval('#ffe08a', x * 1.3, 0.2 - height, 0.09, 0.2)
    }
  },
  lamp() {
    shadow(0.35)
    box('#80858f', -0.2, 0.1, 0.4, 0.25)
    box('#80858f', -0.06, -0.8, 0.12, 1)
    oval('#fff3b055', 0, -0.95, 0.4)
    oval('#fff3b0', 0, -0.95, 0.2)
  },
  ladder() {
    oval('#80858f', 0, 0.1, 0.8, 0.5)
    oval('#14121c', 0, 0.1, 0.62, 0.36)
    for (const x of [-0.28, 0.2]) box('#c69558', x, -0.9, 0.08, 1.25)
    for (let i = 0; i < 4; i++) box('#c69558', -0.25, -0.75 + i * 0.28, 0.5, 0.06)
  },
  boat(boat, now, game) {
    c.translate(0, Math.sin(now / 400) * 0.04)
    oval('#fff4', 0, 0.45, 1.35, 0.3)
    box('#6b4a32', 0.45, -1.7, 0.08, 1.8)
    shape('#f6efdc', 0.58, -1.65, 1.35, -0.3, 0.58, -0.3)
    for (const chest of boat.id ? game.cargo(boat) : []) {
      c.translate(-0.7, -0.15)
      looks.chest(chest, now, game)
      c.translate(0.7, 0.15)
    }
    shape('#8a5f38', -1.35, 0, 1.45, 0, 0.95, 0.55, -1, 0.55)
    box('#c69558', -1.35, -0.04, 2.8, 0.12)
  },
}

/** @type {(p: Player, now: number, game: Playing) => void} */
function player(p, now, game) {
  const me = p === game.me, at = game.at(p), swims = wet(at) && !at.Sailing, swing = me ? Math.min(1, (performance.now() - game.swungAt) / 200) : 1
  if (swims) oval('#fff5', 0, -0.2, 0.55, 0.22)
  else if (!at.Sailing) shadow(0.4)
  c.translate(0, swims ? 0.15 : me && game.walking && !at.Sailing ? -Math.abs(Math.sin(now / 90)) * 0.1 : 0)
  c.scale(me ? game.facing : 1, 1)
  if (!swims) shape(`hsl(${parseInt(p.id.slice(-3), 16) % 360} 65% 55%)`, -0.35, 0.3, -0.2, -0.45, 0.2, -0.45, 0.35, 0.3)
  oval('#ffdcb8', 0, -0.58, 0.26)
  for (const x of [-0.02, 0.15]) oval('#222', x, -0.56, 0.035, 0.05)
  oval('#e8c66a', 0, -0.76, 0.42, 0.1)
  oval('#e8c66a', 0, -0.84, 0.22, 0.15)
  if (swims) return
  c.translate(0.28, -0.05)
  c.rotate(0.4 + Math.sin(swing * Math.PI) * 1.3)
  box('#6b4a32', -0.03, -0.65, 0.07, 0.7)
  shape('#d5d9e0', 0, -0.6, 0.28, -0.72, 0.28, -0.36, 0, -0.46)
}

/** @type {(w: Wolf, now: number, game: Playing) => void} */
function wolf(w, now, game) {
  const at = game.at(w), me = game.at(game.me), hunts = distance(at, me) < 9, stride = hunts ? Math.sin(now / 60) * 0.1 : 0
  shadow(0.6)
  c.scale(me.X < at.X ? -1 : 1, 1)
  for (const x of [-0.4 + stride, 0.22 - stride]) box('#4a4d57', x, -0.05, 0.13, 0.38)
  shape('#4a4d57', -0.45, -0.3, -0.95, -0.55, -0.5, -0.05)
  oval('#666a75', -0.05, -0.15, 0.52, 0.26)
  shape('#777c88', 0.25, -0.2, 0.3, -0.8, 0.48, -0.55, 0.95, -0.3, 0.55, -0.1)
  oval(hunts ? '#ff4d3d' : '#ffd166', 0.56, -0.41, 0.05)
  for (let i = w.Hits; w.Hits && i < 4; i++) box('#e5605a', -0.65 + i * 0.25, -1, 0.2, 0.1)
}

/** @type {(outside: boolean, now: number) => void} */
function ground(outside, now) {
  const low = toWorld({ x: 0, y: 0 }), high = toWorld({ x: innerWidth, y: innerHeight })
  const [grass, sand, shallow, deep] = outside ? ['#62a659', '#dcc88f', '#58b0cf', '#4596c0'] : ['#57506a', '#6b6380', '#2f5f85', '#254c70']
  box(grass, low.X, low.Y, high.X - low.X, high.Y - low.Y)
  for (let y = Math.floor(low.Y); y < high.Y + 1; y++) {
    for (let x = Math.floor(low.X); x < high.X + 1; x++) {
      const d = depth(x, y), n = noise(x, y)
      if (d > -0.2) box(d > 0.3 ? deep : d > 0 ? shallow : sand, x - 0.5, y - 0.5, 1.03, 1.03)
      else if (n < 0.3) box(n < 0.15 ? '#ffffff08' : '#00000009', x - 0.5, y - 0.5, 1, 1)
      else if (n > 0.97 && outside) oval(['#fff', '#ffe08a', '#ffb3d1'][Math.floor(n * 1000) % 3] ?? '#fff', x, y, 0.09)
      if (d > 0.1 && n < 0.08) box('#fff4', x - 0.3 + Math.sin(now / 700 + x) * 0.15, y, 0.5, 0.05)
    }
  }
  if (outside) oval('#d2bb8a', 0, 0, 1.6, 1.2)
}

/**
 * Darkens all but the surroundings of lights, which are positions with radii. The shade is small, since it is blurred anyway.
 * @type {(darkness: number, lights: { at: Spot, r: number }[]) => void}
 */
function night(darkness, lights) {
  const scale = camera.zoom / 8
  Object.assign(shade, { width: Math.ceil(innerWidth / 8), height: Math.ceil(innerHeight / 8) })
  dark.fillStyle = `rgb(8 10 32 / ${darkness})`
  dark.fillRect(0, 0, shade.width, shade.height)
  dark.globalCompositeOperation = 'destination-out'
  dark.setTransform(scale, 0, 0, scale, shade.width / 2 - camera.X * scale, shade.height / 2 - camera.Y * scale)
  for (const { at: { X, Y }, r } of lights) {
    const glow = (dark.fillStyle = dark.createRadialGradient(X, Y, r / 4, X, Y, r))
    glow.addColorStop(0, '#000')
    glow.addColorStop(1, '#0000')
    dark.fillRect(X - r, Y - r, 2 * r, 2 * r)
  }
  const corner = toWorld({ x: 0, y: 0 })
  c.drawImage(shade, corner.X, corner.Y, innerWidth / camera.zoom, innerHeight / camera.zoom)
}

/** @type {(thing: Thing, game: Playing) => string} */
function hint(thing, game) {
  const stock = Object.entries(thing.Stock).filter(([, n]) => n).map(amount).join(', ')
  if (thing.Kind === 'chest') return stock ? `E: take ${stock}` : 'E: put everything in'
  return thing.Kind === 'ladder' ? 'E: climb' : game.cargo(thing).length ? 'E on land: unload' : 'E: load a chest'
}

/** @type {(at: Spot, paint: () => void) => void} */
function place({ X, Y }, paint) {
  c.save()
  c.translate(X, Y)
  paint()
  c.restore()
}

/** @type {(game: Playing, things: Thing[], now: number) => void} */
export function draw(game, things, now) {
  const width = Math.round(innerWidth * devicePixelRatio), height = Math.round(innerHeight * devicePixelRatio)
  if (canvas.width !== width || canvas.height !== height) Object.assign(canvas, { width, height })
  const me = game.at(game.me), outside = game.me.parent === surface, players = game.here('Player')
  Object.assign(camera, { X: me.X, Y: me.Y, zoom: Math.max(innerWidth, innerHeight, 1) / 34 }) // the server shows 19 m in each direction
  const scale = camera.zoom * devicePixelRatio
  c.setTransform(scale, 0, 0, scale, width / 2 - me.X * scale, height / 2 - me.Y * scale)
  ground(outside, now)

  const shown = things.filter(t => distance(t.Pos, me) < 25)
  /** @type {Sprite[]} */
  const sprites = [...shown, ...game.here('Wolf'), ...players]
  /** @type {(o: Sprite) => number} */
  const row = o => game.at(o).Y + (o.Kind === 'boat' ? 0.5 : 0) // a hull hides its sailor's legs
  for (const o of sprites.toSorted((a, b) => row(a) - row(b))) {
    const since = performance.now() - (game.struck.get(o) ?? -Infinity)
    place(game.at(o), () => {
      if (since < 200) c.rotate(Math.sin(since / 20) * 0.12)
      if (o.Body) player(o, now, game)
      else if (o.Kind === undefined) wolf(o, now, game)
      else looks[o.Kind]?.(o, now, game)
    })
  }
  if (game.tool !== 'axe') {
    const at = game.pointed(), fits = distance(at, me) <= reach - 1 && wet(at) === (game.tool === 'boat')
    place(at, () => {
      box(fits ? '#fff5' : '#f005', -0.5, -0.5, 1, 1)
      c.globalAlpha = 0.5
      looks[game.tool]?.({ Pos: at }, now, game)
    })
  }

  const darkness = outside ? Math.min(0.75, 1.5 * Math.sin(now / day * turn) - 0.5) : 0.93
  const lights = [...players.map(p => ({ at: game.at(p), r: 7 })), ...shown.map(t => ({ at: t.Pos, r: { lamp: 9, crystal: 1.8, ladder: 3 }[t.Kind] ?? 0 }))]
  if (darkness > 0) night(darkness, lights.filter(light => light.r))

  const usable = game.usable()
  if (usable) label(hint(usable, game), game.at(usable).X, game.at(usable).Y + 1.1)
  game.effects = game.effects.filter(e => performance.now() - e.since < (e.text ? 1200 : 350))
  game.effects.forEach(({ at, since, text, colour = '#fff' }, i) => {
    const f = (performance.now() - since) / 350
    if (text) label(text, at.X, at.Y - 1.3 - f / 3 - 0.45 * (i % 3), colour)
    else for (let k = 0; k < 7; k++) box(colour, at.X + Math.cos(k * 2.4) * f, at.Y - 0.3 + Math.sin(k * 2.4) * f * 0.7, 0.14, 0.14)
  })
}
