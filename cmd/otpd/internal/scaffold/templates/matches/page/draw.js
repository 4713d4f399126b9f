// All the art, drawn on a canvas. Lengths are in tiles. Nothing here knows about otpd, so replace it as you like.

/** @typedef {{ X: number, Y: number }} Point */

const canvas = /** @type {HTMLCanvasElement} */ (document.querySelector('canvas'))
const pen = /** @type {CanvasRenderingContext2D} */ (canvas.getContext('2d', { alpha: false }))

const stepTime = 180 // milliseconds for each tile, as in match.go
const ink = '#171230'
const teams = [
  { paint: '#ff8a3d', light: '#ffc08a', dark: '#c2551b' },
  { paint: '#27c7c0', light: '#9cf3e8', dark: '#12807f' },
]

let now = 0, elapsed = 0, density = 1, side = 0

/** What the last frame showed of a match, from which the next one is animated. */
let shown = emptyFloor('')

/** @param {string} match */
function emptyFloor(match) {
  return {
    match,
    tiles: /** @type {{ color: number, before: number, since: number }[]} */ ([]),
    rollers: /** @type {(Point & { angle: number })[]} */ ([]),
  }
}

/** Begins a frame, with a wall full of splashes. */
export function backdrop() {
  elapsed = performance.now() - now
  now += elapsed
  density = Math.min(devicePixelRatio, 2)

  const width = Math.round(innerWidth * density), height = Math.round(innerHeight * density)
  if (canvas.width !== width || canvas.height !== height) Object.assign(canvas, { width, height })
  pen.resetTransform()
  box('#241d47', 0, 0, width, height)

  const unit = Math.max(width, height) / 16
  pen.scale(unit, unit)
  for (let i = 0; i < 14; i++) {
    const x = (((i * 0.618 + 0.05) % 1) * width) / unit, y = (((i + 0.5) / 14) * height) / unit
    splash(['#e8772f', '#1fa3a3', '#3d3178'][i % 3], x, y, 0.45 + noise(i) * 0.6, i)
  }
}

/** @param {string} color @param {number} x @param {number} y @param {number} size @param {number} seed */
function splash(color, x, y, size, seed) {
  disc(color, x, y, size)
  pen.strokeStyle = color
  pen.lineCap = 'round'

  for (let i = 0; i < 8; i++) {
    const chance = noise(seed * 8 + i), angle = i * 0.785 + chance / 2
    const reach = size * (1.05 + chance * 0.55 + Math.sin(now / 1500 + i + seed) / 30)
    const dx = Math.cos(angle) * reach, dy = Math.sin(angle) * reach

    pen.lineWidth = size * (0.55 - chance * 0.3)
    pen.beginPath()
    pen.moveTo(x, y)
    pen.lineTo(x + dx, y + dy)
    pen.stroke()
    if (chance > 0.6) disc(color, x + dx * 1.3, y + dy * 1.3, size / 9)
  }
}

/** Draws the floor in the middle of the window. @param {string} match @param {ArrayLike<number>} colors */
export function floor(match, colors) {
  if (shown.match !== match) shown = emptyFloor(match)
  side = Math.sqrt(colors.length)

  const room = Math.min(innerWidth, innerHeight > 480 ? innerHeight - 116 : innerHeight)
  const scale = (room / (side + 1.2)) * density
  pen.resetTransform()
  box('#171230d0', 0, 0, canvas.width, canvas.height)
  pen.setTransform(scale, 0, 0, scale, (canvas.width - side * scale) / 2, (canvas.height - side * scale) / 2)

  box('#2c2358', -0.4, -0.2, side + 0.8, side + 0.8, 0.7)
  box('#5a4ba3', -0.4, -0.4, side + 0.8, side + 0.8, 0.7)
  box('#e9e2f5', -0.1, -0.1, side + 0.2, side + 0.2, 0.4)

  for (let i = 0; i < colors.length; i++) {
    const tile = (shown.tiles[i] ??= { color: colors[i], before: 0, since: -Infinity })
    if (tile.color !== colors[i]) Object.assign(tile, { color: colors[i], before: tile.color, since: now })

    // New paint spreads while the roller arrives.
    const spread = Math.min(1, (now - tile.since) / (1.3 * stepTime))
    paint(i, spread < 1 ? tile.before : tile.color, 1)
    if (spread < 1) paint(i, tile.color, spread * spread)
  }
}

/** @param {number} index @param {number} color @param {number} size */
function paint(index, color, size) {
  const x = (index % side) + 0.5, y = Math.floor(index / side) + 0.5, half = 0.47 * size
  const team = teams[color - 1]
  if (!team) return box(index % 2 ? '#dcd3ee' : '#d3c9e8', x - half, y - half, 2 * half, 2 * half, 0.14)

  box(team.dark, x - half, y - half, 2 * half, 2 * half, 0.2)
  box(team.paint, x - half, y - half, 2 * half, 1.82 * half, 0.2)
  if (noise(index) > 0.6) box(team.light + '90', x - 0.7 * half, y - 0.7 * half, 0.6 * half, 0.2 * half, 0.1)
}

/**
 * Draws a painter, who glides to the tile that the server has named.
 * @param {number} index
 * @param {{ At: Point, Heading: number }} roller
 * @param {{ Name: string, Team: number }} seat
 * @param {boolean} own
 */
export function roller(index, { At, Heading }, { Name, Team }, own) {
  const angle = (Heading * Math.PI) / 2, team = teams[Team]
  const at = (shown.rollers[index] ??= { X: At.X, Y: At.Y, angle })

  const distance = Math.hypot(At.X - at.X, At.Y - at.Y)
  const part = distance ? Math.min(1, ((elapsed / stepTime) * Math.max(1, distance)) / distance) : 0
  at.X += (At.X - at.X) * part
  at.Y += (At.Y - at.Y) * part
  at.angle += Math.atan2(Math.sin(angle - at.angle), Math.cos(angle - at.angle)) * Math.min(1, elapsed / 50)

  pen.save()
  pen.translate(at.X + 0.5, at.Y + 0.5)
  disc('#17123050', 0, 0.14, 0.56)
  if (own) disc('#ffffffb0', 0, 0, 0.78 + Math.sin(now / 150) / 16)

  pen.rotate(at.angle)
  box(ink, 0.32, -0.56, 0.48, 1.12, 0.18)
  box(team.light, 0.39, -0.49, 0.34, 0.98, 0.12)
  box(team.paint, 0.41 + (distance ? (now / 900) % 0.2 : 0.1), -0.45, 0.1, 0.9, 0.05)
  disc(ink, -0.08, 0, 0.5)
  disc(team.light, -0.08, 0, 0.42)
  for (const y of [-0.18, 0.18]) {
    disc('#fff', 0.04, y, 0.17)
    disc(ink, 0.09, y, 0.09)
  }
  pen.restore()

  label(own ? 'You' : Name, at.X + 0.5, at.Y + (at.Y < 1 ? 1.6 : -0.55), 0.45, own ? '#ffd866' : '#fff')
}

/** @param {number} seconds */
export function countdown(seconds) {
  label(String(seconds), side / 2, side / 2, 5, '#ffd866')
}

/**
 * Draws text with an outline, and keeps it on the floor.
 * @param {string} text @param {number} x @param {number} y @param {number} size @param {string} color
 */
function label(text, x, y, size, color) {
  const scale = size / 40 // browsers draw tiny fonts badly
  pen.save()
  Object.assign(pen, { font: '800 40px system-ui, sans-serif', textAlign: 'center', textBaseline: 'middle' })
  Object.assign(pen, { lineWidth: size > 1 ? 3 : 10, lineJoin: 'round', strokeStyle: ink, fillStyle: color })

  const half = (pen.measureText(text).width * scale) / 2
  pen.translate(Math.max(half, Math.min(side - half, x)), y)
  pen.scale(scale, scale)
  pen.strokeText(text, 0, 0)
  pen.fillText(text, 0, 0)
  pen.restore()
}

/** @param {string} color @param {number} x @param {number} y @param {number} width @param {number} height */
function box(color, x, y, width, height, radius = 0) {
  pen.fillStyle = color
  pen.beginPath()
  pen.roundRect(x, y, width, height, radius)
  pen.fill()
}

/** @param {string} color @param {number} x @param {number} y @param {number} radius */
function disc(color, x, y, radius) {
  box(color, x - radius, y - radius, 2 * radius, 2 * radius, radius)
}

/** Returns a fraction that looks random, and is always the same for a number. @param {number} n */
function noise(n) {
  return Math.abs(Math.sin(n * 127.1 + 1) * 43758.5453) % 1
}
