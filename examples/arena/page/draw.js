// Paints the arena. Nothing here talks to the server. Lengths are in metres.

import { bodyRadius, ferryLane, railing, toward, wall } from './rules.js'

/** @import { Spot } from './rules.js' */

export const canvas = /** @type {HTMLCanvasElement} */ (document.querySelector('canvas'))
const pen = /** @type {CanvasRenderingContext2D} */ (canvas.getContext('2d'))

/** How far the canvas reaches from its middle. */
const reach = wall + 1
const fadeTime = 250

/** @type {{ since: number, paint: () => void }[]} */
let fading = []

/** @param {PointerEvent} e */
export function toArena({ offsetX, offsetY }) {
  const metres = 2 * reach / canvas.clientWidth
  return { X: offsetX * metres - reach, Y: offsetY * metres - reach }
}

/** Starts a frame. */
export function ground() {
  const scale = canvas.width / 2 / reach
  const side = 2 * (wall + bodyRadius)
  pen.setTransform(scale, 0, 0, scale, canvas.width / 2, canvas.height / 2)

  box('#5d5648', { X: 0, Y: 0 }, 2 * reach, 2 * reach)
  box('#dcc89a', { X: 0, Y: 0 }, side, side)
  box('#8cc0cf', { X: 0, Y: ferryLane }, side, 3 * railing)
}

/** @param {Spot} at */
export function ferry(at) {
  const side = 2 * (railing + bodyRadius)
  box('#6b4a32', at, side + 0.3, side + 0.3)
  for (let plank = -2; plank <= 2; plank++) {
    box('#c19a66', { X: at.X, Y: at.Y + plank * side / 5 }, side, side / 5 - 0.06)
  }
}

/** @type {Record<string, string>} */
const colors = { Own: '#1f5fbf', Fighter: '#b8322a', Golem: '#6b6f76' }

/** Draws a fighter or the golem. @type {(at: Spot, kind: string, wounds: number) => void} */
export function target(at, kind, wounds) {
  disc(colors[kind] ?? 'black', at, bodyRadius)

  pen.save()
  pen.translate(at.X, at.Y - 0.6)
  pen.scale(0.04, 0.04) // browsers have a least size for fonts
  pen.font = 'bold 14px system-ui'
  pen.textAlign = 'center'
  pen.fillText(String(wounds), 0, 0)
  pen.restore()
}

/** @type {(tip: Spot, aim: number) => void} */
export function arrow(tip, aim) {
  line('#3b2f23', tip, toward(tip, aim, -1))
  for (const barb of [-0.5, 0.5]) line('#3b2f23', tip, toward(tip, aim + barb, -0.35))
}

/** Shows the way of a bullet for a moment. @type {(from: Spot, to: Spot) => void} */
export function addTracer(from, to) {
  fading.push({ since: performance.now(), paint: () => line('#fffbe6', from, to) })
}

/** Shows a hit for a moment. @param {Spot} at */
export function addFlash(at) {
  fading.push({ since: performance.now(), paint: () => disc('#ff7b00a0', at, 2 * bodyRadius) })
}

/** Paints the tracers and the flashes. */
export function effects() {
  const now = performance.now()
  fading = fading.filter(({ since }) => now - since < fadeTime)

  for (const { since, paint } of fading) {
    pen.globalAlpha = 1 - (now - since) / fadeTime
    paint()
  }
  pen.globalAlpha = 1
}

/** @type {(colour: string, middle: Spot, width: number, height: number) => void} */
function box(colour, { X, Y }, width, height) {
  pen.fillStyle = colour
  pen.fillRect(X - width / 2, Y - height / 2, width, height)
}

/** @type {(colour: string, middle: Spot, radius: number) => void} */
function disc(colour, { X, Y }, radius) {
  pen.fillStyle = colour
  pen.beginPath()
  pen.arc(X, Y, radius, 0, 2 * Math.PI)
  pen.fill()
}

/** @type {(colour: string, from: Spot, to: Spot) => void} */
function line(colour, from, to) {
  pen.strokeStyle = colour
  pen.lineWidth = 0.1
  pen.beginPath()
  pen.moveTo(from.X, from.Y)
  pen.lineTo(to.X, to.Y)
  pen.stroke()
}
