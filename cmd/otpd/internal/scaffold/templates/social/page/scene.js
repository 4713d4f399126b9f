// Draws the place, the furniture and the players, with their names and speech bubbles.

import { timelineOf } from './otpd-predict.js'
import { bubbleOf } from './chat.js'
import { isBlocked, me, profile, world } from './game.js'
import { spriteOf } from './items.js'
import { loadImage, outline, oval, paint, tile } from './pixels.js'
import { bonfire, room, square } from './places.js'
import { placing, tileAt } from './shop.js'
import { $, panel } from './ui.js'

/** @typedef {import('./rules.js').Point} Point */
/** @typedef {import('./places.js').Prop} Prop */
/** @typedef {import('../gen/game').Avatar} Avatar */
/** @typedef {{ avatar: Avatar, x: number, y: number, facing: number, movedAt: number }} Figure */

/** people.png has a row for each character. A direction is the first of three columns, and left mirrors right. */
const people = await loadImage('people.png')
const down = 0, right = 3, left = -3, up = 6

const canvas = /** @type {HTMLCanvasElement} */ ($('#scene'))
const pen = /** @type {CanvasRenderingContext2D} */ (canvas.getContext('2d', { alpha: false }))
const timeline = timelineOf(world) // shows the others a little late, at an even speed

/** Where the point 0, 0 is in the window, and how large a pixel of the art is there. */
const camera = { x: 0, y: 0, zoom: 1 }
let place = square
/** By the id of the avatar. @type {Map<string, Figure>} */
let figures = new Map()
/** @type {{ clientX: number, clientY: number } | undefined} */
let mouse

canvas.onpointermove = event => (mouse = event.pointerType === 'mouse' ? event : undefined)

/** Returns the point under the mouse or a finger, in tiles. @param {{ clientX: number, clientY: number }} event */
export function pointAt({ clientX, clientY }) {
  return { X: (clientX - camera.x) / camera.zoom / tile, Y: (clientY - camera.y) / camera.zoom / tile }
}

/** Returns the other player at a point, or the name of a spot, or ''. @param {Point} point */
export function thingAt(point) {
  const x = point.X * tile, y = point.Y * tile
  const figure = [...figures.values()].find(f => !f.avatar.owned && Math.abs(f.x - x) < 8 && Math.abs(f.y - 8 - y) < 12)
  const spot = Object.entries(place.spots).find(([, a]) => x > a.left && x < a.right && y > a.top && y < a.bottom)
  return figure?.avatar ?? spot?.[0] ?? ''
}

/** @param {import('./rules.js').Body} own is where the player's avatar is. */
export function drawScene(own) {
  const time = performance.now(), ratio = devicePixelRatio
  place = own.Indoors ? room : square
  moveFigures(own, time)
  aim(own)

  const width = Math.round(innerWidth * ratio), height = Math.round(innerHeight * ratio)
  if (canvas.width !== width || canvas.height !== height) Object.assign(canvas, { width, height })
  pen.resetTransform()
  paint(pen, [own.Indoors ? '#33241f' : '#2f6b45', 0, 0, width, height])

  const scale = camera.zoom * ratio
  pen.setTransform(scale, 0, 0, scale, Math.round(camera.x * ratio), Math.round(camera.y * ratio))
  pen.imageSmoothingEnabled = false
  place.drawGround(pen)

  const props = [...place.props, ...[...figures.values()].map(figureProp)]
  if (own.Indoors) props.push(...world.all('Furniture').map(({ Item, Tile }) => furnitureProp(Item, Tile)))
  else if (world.all('Bonfire').length) props.push(bonfire)
  for (const prop of props.sort((a, b) => a.y - b.y)) prop.draw(pen, time)
  drawPlacing()

  pen.setTransform(ratio, 0, 0, ratio, 0, 0)
  for (const figure of figures.values()) drawName(figure)
  for (const figure of figures.values()) drawBubble(figure)
  canvas.style.cursor = mouse && thingAt(pointAt(mouse)) ? 'pointer' : ''
}

/** @param {Point} own @param {number} time */
function moveFigures(own, time) {
  timeline.advance()
  const before = figures
  figures = new Map()

  const others = timeline.draw('Avatar', 'Body').filter(({ object, parent }) => !object?.owned && parent === me.parent)
  for (const { object: avatar, position } of [...others, { object: me, position: own }]) {
    if (!avatar) continue
    const x = position.X * tile, y = position.Y * tile
    const last = before.get(avatar.id) ?? { x, y, facing: down, movedAt: -Infinity }
    const figure = { ...last, avatar, x, y }

    const dx = x - last.x, dy = y - last.y, distance = Math.hypot(dx, dy)
    if (distance > 0.05 && distance < 2 * tile) {
      const sideways = dx > 0 ? right : left, upright = dy > 0 ? down : up
      figure.facing = Math.abs(dx) > 0.7 * Math.abs(dy) ? sideways : upright
      figure.movedAt = time
    }
    figures.set(avatar.id, figure)
  }
}

/** Points the camera at the part of the window that the buttons and the panel leave free. @param {Point} own */
function aim(own) {
  const free = { left: 0, top: 0, right: innerWidth, bottom: innerHeight }
  const { view } = place
  if (place === room) Object.assign(free, { top: innerHeight > 480 ? 52 : 0, bottom: $('footer').offsetTop })

  // Pixels of the art stay square if each takes a whole number of the screen's. A room always fits into the window.
  const fit = place === room
    ? Math.min(innerWidth / (view.right - view.left), (free.bottom - free.top) / (view.bottom - view.top))
    : Math.max(2, innerWidth / 440, innerHeight / 400)
  const pixels = fit * devicePixelRatio
  camera.zoom = (pixels < 2 ? pixels : Math.floor(pixels)) / devicePixelRatio

  const { offsetLeft, offsetTop } = $('aside')
  if (panel) Object.assign(free, offsetLeft > 50 ? { right: offsetLeft } : { bottom: offsetTop })

  camera.x = follow(own.X * tile, view.left, view.right, free.left, free.right)
  camera.y = follow(own.Y * tile - 32, view.top, view.bottom, free.top, free.bottom)
}

/**
 * Returns the camera's offset along one axis. It centres the view if that fits, and otherwise follows the avatar.
 * @param {number} at @param {number} min @param {number} max @param {number} start @param {number} end
 */
function follow(at, min, max, start, end) {
  const half = (end - start) / 2 / camera.zoom
  const centre = max - min < 2 * half ? (min + max) / 2 : Math.max(min + half, Math.min(max - half, at))
  return (start + end) / 2 - centre * camera.zoom
}

/** @param {Figure} figure @returns {Prop} */
const figureProp = ({ avatar, x, y, facing, movedAt }) => ({
  y,
  draw(pen, time) {
    const stride = time - movedAt < 120 ? [1, 0, 2, 0][Math.floor(time / 110) % 4] : 0
    const row = 1 + parseInt(avatar.Profile.slice(-2), 16) % 4

    pen.save()
    pen.translate(x, y)
    paint(pen, ...oval('#2a1c3030', 0, 0, 6, 2))
    if (isBlocked(avatar.Profile)) pen.globalAlpha = 0.4
    if (facing === left) pen.scale(-1, 1)
    pen.drawImage(people, (Math.abs(facing) + stride) * tile, row * tile, tile, tile, -8, -15, tile, tile)
    if (avatar.Hat.Look) pen.drawImage(spriteOf(avatar.Hat), -8, -21)
    pen.restore()
  },
})

/** @param {import('./items.js').Style} item @param {Point} at @returns {Prop} */
const furnitureProp = (item, { X, Y }) => ({
  y: item.Look === 'rug' ? 0 : (Y + 0.4) * tile,
  draw(pen) {
    const x = (X + 0.5) * tile, y = (Y + 1) * tile
    if (item.Look !== 'rug') paint(pen, ...oval('#2a1c3030', x, y - 2, 9, 3))
    pen.drawImage(spriteOf(item), x - 16, y - 32)
    if (item.Look === 'lamp') paint(pen, ...oval('#ffe9a020', x, y - 21, 18, 16), ...oval('#ffe9a028', x, y - 21, 11, 10))
  },
})

/** Shows the floor's tiles while the player places an item, and the item under the mouse. */
function drawPlacing() {
  if (!placing) return

  for (let x = 0; x < 10; x++) {
    for (let y = 0; y < 6; y++) paint(pen, ['#ffffff30', x * tile + 1, y * tile + 1, tile - 2, tile - 2])
  }

  const at = mouse && tileAt(pointAt(mouse))
  pen.globalAlpha = 0.7
  if (at) furnitureProp(placing, at).draw(pen, 0)
  pen.globalAlpha = 1
}

/** Returns the point above a figure's head, in the window. @param {Figure} figure */
function above({ avatar, x, y }) {
  return { x: camera.x + x * camera.zoom, y: camera.y + (y - (avatar.Hat.Look ? 20 : 16)) * camera.zoom - 4 }
}

/** @param {Figure} figure */
function drawName(figure) {
  const { avatar } = figure, { x, y } = above(figure)
  const color = profile.Friends.includes(avatar.Profile) ? '#c3f5a4' : '#fff'

  Object.assign(pen, { font: '700 12px system-ui, sans-serif', textAlign: 'center', lineJoin: 'round', lineWidth: 3.5 })
  Object.assign(pen, { strokeStyle: outline, fillStyle: avatar.owned ? '#ffdf7e' : color })
  pen.strokeText(avatar.Name, x, y, 160)
  pen.fillText(avatar.Name, x, y, 160)
}

/** @param {Figure} figure */
function drawBubble(figure) {
  const text = bubbleOf(figure.avatar.id), head = above(figure)
  if (!text || head.x < 0 || head.x > innerWidth) return

  pen.font = '14px system-ui, sans-serif'
  const lines = wrap(text, 180)
  const width = Math.min(200, Math.max(36, ...lines.map(line => pen.measureText(line).width + 20)))
  const height = 18 * lines.length + 12, bottom = head.y - 22
  const x = Math.max(4, Math.min(innerWidth - 4 - width, head.x - width / 2)), y = Math.max(4, bottom - height)

  const shape = new Path2D(`M${head.x - 6} ${y + height - 1} l6 8 l6 -8`)
  shape.roundRect(x, y, width, height, 10)
  Object.assign(pen, { strokeStyle: outline, lineWidth: 4, fillStyle: '#fffdf6' })
  pen.stroke(shape)
  pen.fill(shape)

  pen.fillStyle = '#43291c'
  lines.forEach((line, i) => pen.fillText(line, x + width / 2, y + 20 + 18 * i, 180))
}

/** Breaks a text into a few lines, also within a word that is too long. @param {string} text @param {number} width */
function wrap(text, width) {
  const lines = ['']
  for (const word of text.match(/\S{1,18}/gu) ?? []) {
    const longer = `${lines.at(-1)} ${word}`.trim()
    if (lines.at(-1) && pen.measureText(longer).width > width) lines.push(word)
    else lines[lines.length - 1] = longer
  }
  return lines.slice(0, 7)
}
