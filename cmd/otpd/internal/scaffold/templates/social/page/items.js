// The pictures of hats, furniture and buttons. For a new look, add it here and to Ware in shop.go.

import { oval, sheet, sprite } from './pixels.js'

/** @typedef {import('./pixels.js').Box} Box */
/** @typedef {{ Look: string, Color: string }} Style */

const wood = '#a86b3c', darkWood = '#7a4b2a', linen = '#fdf3dc', gold = '#ffcf56', red = '#d9534f'
const light = '#ffffff48', shade = '#3b273840'

/** Each is 16 by 12 pixels, and its lower edge is at the eyes. @type {Record<string, (color: string) => Box[]>} */
const hats = {
  cap: c => [[c, 5, 5, 6, 1], [c, 3, 6, 10, 4], [c, 3, 9, 12, 1], [shade, 3, 9, 12, 1], [linen, 7, 7, 2, 1]],
  beret: c => [[c, 8, 4, 1, 2], [c, 4, 6, 9, 1], [c, 2, 7, 13, 2], [c, 3, 9, 10, 1], [shade, 3, 9, 10, 1], [light, 5, 7, 4, 1]],
  sunhat: c => [[c, 5, 4, 6, 5], [red, 5, 7, 6, 1], [c, 1, 8, 14, 2], [shade, 1, 9, 14, 1], [light, 6, 5, 2, 1]],
  crown: c => [[c, 4, 3, 1, 4], [c, 7, 2, 2, 5], [c, 11, 3, 1, 4], [c, 4, 6, 8, 3], [shade, 4, 8, 8, 1], [red, 7, 6, 2, 2]],
}

/** Each is 32 by 32 pixels, and stands at the middle of its lower edge. @type {Record<string, (color: string) => Box[]>} */
const furniture = {
  chair: c => [
    [c, 11, 11, 10, 3], [c, 11, 14, 2, 16], [c, 19, 14, 2, 16], [c, 13, 16, 6, 2], [c, 10, 21, 12, 5],
    [light, 10, 21, 12, 3], [shade, 11, 26, 2, 4], [shade, 19, 26, 2, 4], [light, 11, 11, 10, 1],
  ],
  armchair: c => [
    [darkWood, 9, 28, 2, 2], [darkWood, 21, 28, 2, 2], [c, 11, 11, 10, 1], [c, 10, 12, 12, 10], [c, 7, 19, 18, 9],
    [shade, 10, 19, 12, 3], [light, 11, 22, 10, 3], [light, 7, 19, 3, 2], [light, 22, 19, 3, 2], [shade, 7, 26, 18, 2],
    [shade, 13, 15, 1, 1], [shade, 18, 15, 1, 1],
  ],
  table: c => [
    [wood, 15, 22, 2, 7], [wood, 12, 28, 8, 2], ...oval(c, 16, 21, 9, 4), ...oval(shade, 16, 21, 9, 4),
    ...oval(c, 16, 19, 9, 4), ['#5581c4', 12, 15, 5, 4], ['#5581c4', 17, 16, 1, 1], [light, 13, 15, 1, 2], [red, 20, 18, 2, 2],
  ],
  lamp: c => [
    [darkWood, 15, 14, 2, 15], [darkWood, 12, 28, 8, 2], [c, 13, 5, 6, 3], [c, 12, 8, 8, 3], [c, 11, 11, 10, 3],
    [light, 14, 6, 2, 7], [shade, 11, 13, 10, 1],
  ],
  plant: c => [
    [c, 15, 9, 2, 14], [c, 11, 12, 3, 6], [c, 18, 11, 3, 7], [c, 9, 17, 5, 3], [c, 18, 17, 5, 3], [c, 13, 16, 6, 7],
    [light, 15, 10, 1, 6], [light, 11, 13, 1, 3], [light, 19, 12, 1, 4], [shade, 13, 20, 6, 3],
    ['#c96f4a', 11, 23, 10, 2], ['#b25a3a', 12, 25, 8, 5],
  ],
  rug: c => [...oval(c, 16, 22, 15, 9), ...oval(linen, 16, 22, 12, 7), ...oval(c, 16, 22, 10, 6), ...oval(gold, 16, 22, 4, 2)],
  shelf: c => [
    [c, 8, 3, 16, 27], [light, 8, 3, 16, 1],
    ...[6, 14, 22].flatMap(y => /** @type {Box[]} */ ([
      ['#4a2f25', 10, y, 12, 6],
      ...[0, 1, 2, 3, 4].map(i => {
        const color = [red, gold, '#5581c4', linen, '#4f9d87'][(i * 2 + y) % 5], gap = (i + y) % 3
        return [color, 10 + 2 * i + (i >> 2), y + gap, 2, 6 - gap]
      }),
    ])),
  ],
  bed: c => [
    [wood, 8, 4, 16, 26], [light, 8, 4, 16, 1], ['#e9dcc3', 9, 8, 14, 8], ['#fffdf6', 11, 9, 10, 4], [c, 8, 15, 16, 11],
    [light, 8, 15, 16, 3], [light, 11, 20, 2, 2], [light, 19, 20, 2, 2], [light, 15, 22, 2, 2], [shade, 8, 25, 16, 1],
  ],
}

/** Stands in for a look that this page does not know. @type {(color: string) => Box[]} */
const parcel = c => [[c, 10, 19, 12, 11], [linen, 15, 19, 2, 11], [shade, 10, 23, 12, 1]]

/** @type {Record<string, Box[]>} */
const icons = {
  home: [[linen, 3, 8, 10, 6], [red, 6, 2, 4, 2], [red, 4, 4, 8, 2], [red, 1, 6, 14, 2], [wood, 7, 10, 3, 4]],
  heart: [[red, 3, 3, 3, 1], [red, 10, 3, 3, 1], [red, 2, 4, 12, 5], [red, 4, 9, 8, 2], [red, 6, 11, 4, 2], [light, 3, 5, 2, 2]],
  letter: [['#fff', 2, 4, 12, 9], [shade, 2, 5, 3, 1], [shade, 11, 5, 3, 1], [shade, 4, 6, 8, 1], [red, 7, 7, 2, 2]],
  banner: [[wood, 2, 2, 12, 1], ['#5581c4', 4, 3, 8, 8], ['#5581c4', 4, 11, 3, 3], ['#5581c4', 9, 11, 3, 3], [gold, 7, 5, 2, 4]],
  stall: [[wood, 3, 7, 1, 4], [wood, 12, 7, 1, 4], [wood, 2, 10, 12, 4], [red, 2, 2, 12, 5], ['#fff', 4, 2, 3, 5], ['#fff', 9, 2, 3, 5]],
  bag: [[darkWood, 6, 2, 4, 2], ['#c98a4b', 3, 4, 10, 10], [wood, 3, 4, 10, 5], [gold, 7, 8, 2, 2]],
  gift: [[gold, 5, 2, 2, 2], [gold, 9, 2, 2, 2], ['#4f9d87', 2, 5, 12, 3], ['#3f8571', 3, 8, 10, 6], [gold, 7, 4, 2, 10]],
}

/** @param {string} name */
export const icon = name => sprite(16, 16, icons[name])

/** @param {Style} style */
export const isHat = style => style.Look in hats

/** @type {Map<string, HTMLCanvasElement>} */
const sprites = new Map()

/** Returns the sprite of an item, for the scene. @param {Style} style */
export function spriteOf({ Look, Color }) {
  const known = sprites.get(Look + Color)
  if (known) return known

  const made = Look in hats ? sprite(16, 12, hats[Look](Color)) : sprite(32, 32, (furniture[Look] ?? parcel)(Color))
  sprites.set(Look + Color, made)
  return made
}

/** Returns a new element that shows an item, for a list. @param {Style} style */
export function picture(style) {
  const source = spriteOf(style), pen = sheet(source.width, source.height)
  pen.drawImage(source, 0, 0)
  return Object.assign(pen.canvas, { className: 'picture' })
}
