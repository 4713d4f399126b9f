// All the art, drawn on a canvas. Lengths are in metres. Nothing here knows about otpd, so replace it as you like.

/** @typedef {{ X: number, Y: number }} Point */

const canvas = /** @type {HTMLCanvasElement} */ (document.querySelector('canvas'))
const pen = /** @type {CanvasRenderingContext2D} */ (canvas.getContext('2d', { alpha: false }))

/** The window shows at most 30 m, because the grid in game.go lets a player see at least 15 m in each direction. */
const pixelsPerMetre = () => Math.max(34, innerWidth / 30, innerHeight / 30)
const seconds = () => performance.now() / 1000

/** @type {{ at: Point, paint: () => void }[]} What stands on the ground in this frame. */
const standing = []

/** @param {PointerEvent} event */
export function fromCenter({ clientX, clientY }) {
  return { X: (clientX - innerWidth / 2) / pixelsPerMetre(), Y: (clientY - innerHeight / 2) / pixelsPerMetre() }
}

/** Begins a frame, with `center` in the middle of the window. @param {Point} center @param {number} edge */
export function island(center, edge) {
  const density = Math.min(devicePixelRatio, 2), scale = pixelsPerMetre() * density
  const width = Math.round(innerWidth * density), height = Math.round(innerHeight * density)
  if (canvas.width !== width || canvas.height !== height) Object.assign(canvas, { width, height })
  pen.setTransform(scale, 0, 0, scale, width / 2 - center.X * scale, height / 2 - center.Y * scale)

  box('#1b3f5e', center.X - 16, center.Y - 16, 32, 32)
  shore('#25607c', edge + 4, 0.5)
  shore('#8fc3c9', edge + 2.05 + Math.sin(seconds()) / 8, 0)
  shore('#b9a878', edge + 1.8, 0)
  shore('#2d5e48', edge, 1)

  const across = width / scale / 2 + 3, down = height / scale / 2 + 4
  for (let y = Math.floor(center.Y - down); y < center.Y + down; y++) {
    for (let x = Math.floor(center.X - across); x < center.X + across; x++) {
      if (Math.max(Math.abs(x), Math.abs(y)) < edge - 2) scenery(x, y)
    }
  }
  glow(center, 10, '#6f9a35')
  camp()
}

/** Fills a square with wavy sides. @param {string} color @param {number} reach @param {number} phase */
function shore(color, reach, phase) {
  pen.fillStyle = color
  pen.beginPath()
  for (const [x, y] of [[1, 0], [0, 1], [-1, 0], [0, -1]]) {
    for (let along = 1 - reach; along < reach - 1; along += 0.3) {
      const out = reach + Math.sin(along / 2 + phase) / 2 + Math.sin(along * 1.3 + phase) / 5
      pen.lineTo(x * out - y * along, y * out + x * along)
    }
  }
  pen.fill()
}

/** Draws a tent and a fire where the players begin. */
function camp() {
  const fire = { X: 1.8, Y: -1.4 }
  oval('#b9a87870', -0.2, -1.3, 3.8, 2.1)
  glow(fire, 3.5, '#d07020')

  stand({ X: -1.8, Y: -2 }, 1.6, () => {
    peak('#c8564a', 0, 0.1, 1.6, 2.3)
    peak('#f2e2bc', 0, 0.1, 1, 2.3)
    peak('#3b2f33', 0, 0.1, 0.5, 1.4)
  })
  stand(fire, 0.6, () => {
    box('#5b4030', -0.5, -0.15, 1, 0.22, 0.1)
    for (const x of [-0.18, 0, 0.18]) {
      peak('#f0702a', x, -0.1, 0.22, 0.9 - Math.abs(x) + Math.sin(seconds() * 9 + x * 9) / 8)
    }
    peak('#ffdf6b', 0, -0.1, 0.18, 0.5)
  })
}

/** Decorates one square metre, in the same way for all players. @param {number} x @param {number} y */
function scenery(x, y) {
  const chance = noise(x, y), X = x + noise(y, x + 7), Y = y + noise(x + 3, y + 11)
  const wooded = Math.sin(x / 3 + 1) + Math.cos(y / 3 + x / 7) > 0.6

  if (Math.hypot(x, y) < 6) return // the camp, where players start

  if (chance < (wooded ? 0.2 : 0.03)) {
    stand({ X, Y }, 0.8, () => tree(noise(y, x)))
  } else if (chance > 0.992) {
    oval('#66767f', X, Y, 0.42, 0.28)
    oval('#8a9aa0', X - 0.08, Y - 0.09, 0.28, 0.16)
  } else if (chance > 0.92) {
    box('#4c8a56', X - 0.02, Y, 0.04, 0.25)
    oval(['#f2a7c3', '#e9ecf5', '#a9b4ff'][Math.abs(x + y) % 3], X, Y, 0.11)
    oval('#e8a33d', X, Y, 0.04)
  } else if (chance > 0.75) {
    for (const blade of [-0.1, 0, 0.1]) peak('#478355', X + blade, Y, 0.05, 0.3 - Math.abs(blade))
  } else if (chance > 0.68) {
    oval('#b4e07a0a', X, Y, 1.3, 0.7)
  }
}

/** @param {number} kind from 0 to 1 */
function tree(kind) {
  box('#5b4030', -0.14, -1, 0.28, 1, 0.06)
  for (let tier = 0; tier < 3; tier++) {
    if (kind < 0.75) {
      peak(`hsl(${140 + kind * 45} 45% ${19 + tier * 6}%)`, 0, -0.5 - tier * 0.6, 1 - tier * 0.22, 1.3)
    } else {
      const leaves = `hsl(${kind * 140 - 95} 62% ${40 + tier * 8}%)`, spread = 0.55 - tier * 0.2
      for (const x of [-spread, 0, spread]) oval(leaves, x, -1.2 - tier * 0.42 - Math.abs(x) / 4, 0.55 - tier * 0.05)
    }
  }
}

/** @param {Point} at */
export function coin(at) {
  const turn = 0.3 + 0.7 * Math.abs(Math.cos(seconds() * 2 + at.X)), y = Math.sin(seconds() * 3 + at.Y) / 15 - 0.5
  glow(at, 1, '#806020')
  stand(at, 0.22, () => {
    oval('#d9921e', 0, y, 0.3 * turn, 0.3)
    oval('#ffdf6b', 0, y, 0.23 * turn, 0.23)
    box('#d9921e', -0.03, y - 0.12, 0.06, 0.24)
  })
}

/** @param {Point} at */
export function lantern(at) {
  glow(at, 4 + Math.sin(seconds() * 5 + at.X) / 12, '#f0a030')
  stand(at, 0.3, () => {
    box('#3b2f33', -0.06, -1.5, 0.12, 1.5)
    box('#3b2f33', -0.26, -2, 0.52, 0.62, 0.1)
    box('#ffe9a0', -0.19, -1.95, 0.38, 0.48, 0.08)
    peak('#b8483a', 0, -1.95, 0.4, 0.35)
    glow({ X: 0, Y: -1.7 }, 1, '#f0a030')
  })
}

/** @param {Point} at @param {string} id chooses the color @param {boolean} walking */
export function avatar(at, id, walking) {
  const hue = 190 + parseInt(id.slice(-4), 16) * 137 % 220 // any but green
  const stride = walking ? Math.sin(seconds() * 16) / 12 : 0
  stand(at, 0.42, () => {
    oval('#3b2f33', -0.15, stride - 0.08, 0.13)
    oval('#3b2f33', 0.15, -stride - 0.08, 0.13)
    pen.translate(0, -Math.abs(stride))
    box(`hsl(${hue} 70% 60%)`, -0.33, -0.8, 0.66, 0.68, 0.22)
    oval('#ffdcb8', 0, -0.98, 0.31)
    for (const eye of [-0.11, 0.11]) oval('#3b2f33', eye, -0.93, 0.04, 0.055)
    oval(`hsl(${hue} 60% 38%)`, 0, -1.16, 0.46, 0.11)
    peak(`hsl(${hue} 65% 48%)`, 0, -1.17, 0.29, 0.55)
  })
}

/** Paints everything that stands on the ground, from back to front. */
export function finish() {
  for (const { at, paint } of standing.splice(0).sort((a, b) => a.at.Y - b.at.Y)) {
    pen.save()
    pen.translate(at.X, at.Y)
    paint()
    pen.restore()
  }
}

/** Writes a text below a point, or `height` metres above it. @param {Point} at @param {string} text */
export function label(at, text, height = -0.6, color = 'white') {
  pen.save()
  pen.translate(at.X, at.Y - height)
  pen.scale(1 / pixelsPerMetre(), 1 / pixelsPerMetre())
  Object.assign(pen, { font: '600 13px system-ui', textAlign: 'center', fillStyle: color })
  Object.assign(pen, { strokeStyle: '#14232b', lineWidth: 3, lineJoin: 'round' })
  pen.strokeText(text, 0, 0)
  pen.fillText(text, 0, 0)
  pen.restore()
}

/** @type {(at: Point, shadow: number, paint: () => void) => void} */
function stand(at, shadow, paint) {
  oval('#0003', at.X, at.Y, shadow, shadow / 2.5)
  standing.push({ at, paint })
}

/** @type {(at: Point, radius: number, color: string) => void} */
function glow({ X, Y }, radius, color) {
  const light = pen.createRadialGradient(X, Y, 0, X, Y, radius)
  light.addColorStop(0, color + 'b0')
  light.addColorStop(1, color + '00')
  pen.globalCompositeOperation = 'screen'
  oval(light, X, Y, radius)
  pen.globalCompositeOperation = 'source-over'
}

/** @type {(color: string | CanvasGradient, x: number, y: number, radiusX: number, radiusY?: number) => void} */
function oval(color, x, y, radiusX, radiusY = radiusX) {
  pen.fillStyle = color
  pen.beginPath()
  pen.ellipse(x, y, radiusX, radiusY, 0, 0, 2 * Math.PI)
  pen.fill()
}

/** @type {(color: string, x: number, y: number, width: number, height: number, corner?: number) => void} */
function box(color, x, y, width, height, corner = 0) {
  pen.fillStyle = color
  pen.beginPath()
  pen.roundRect(x, y, width, height, corner)
  pen.fill()
}

/** @type {(color: string, x: number, y: number, halfWidth: number, height: number) => void} */
function peak(color, x, y, halfWidth, height) {
  pen.fillStyle = color
  pen.beginPath()
  pen.moveTo(x - halfWidth, y)
  pen.lineTo(x, y - height)
  pen.lineTo(x + halfWidth, y)
  pen.fill()
}

/** Returns a number from 0 to 1 that looks random. @param {number} x @param {number} y */
function noise(x, y) {
  return Math.abs(Math.sin(x * 91.7 + y * 253.3 + 1) * 9431) % 1
}
