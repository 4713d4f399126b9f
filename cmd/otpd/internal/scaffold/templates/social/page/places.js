// The pictures of the square and of a room, in pixels. Where players can stand is in rules.js.

import { loadImage, noise, outline, oval, paint, sheet, sprite } from './pixels.js'

/** @typedef {import('./pixels.js').Box} Box */
/** @typedef {import('./pixels.js').Pen} Pen */
/** @typedef {{ left: number, top: number, right: number, bottom: number }} Area */

/**
 * @typedef {object} Place
 * @property {Area} view is what the camera keeps in sight.
 * @property {(pen: Pen) => void} drawGround
 * @property {Prop[]} props
 * @property {Record<string, Area>} spots are what a click can open.
 */

/** Something that players can stand behind. @typedef {{ y: number, draw: (pen: Pen, time: number) => void }} Prop */

const village = await loadImage('village.png')

const wood = '#a86b3c', darkWood = '#7a4b2a', linen = '#fdf3dc', red = '#d9534f', gold = '#ffcf56'
const stone = '#b9b4b8', water = '#4a9fd0', shallows = '#6cc0dc', shadow = '#2a1c3030'

/** Returns a prop whose picture has the middle of its lower edge at a point. */
const standing = (/** @type {HTMLCanvasElement} */ picture, /** @type {number} */ x, /** @type {number} */ y) => ({
  y,
  draw: (/** @type {Pen} */ pen) => pen.drawImage(picture, x - picture.width / 2, y - picture.height),
})

/** Returns a part of village.png. @param {number} x @param {number} y @param {number} size */
function cut(x, y, size) {
  const pen = sheet(size, size)
  pen.drawImage(village, -x, -y)
  return pen.canvas
}

const trees = [cut(0, 48, 32), cut(32, 48, 32), cut(0, 80, 32), cut(32, 80, 32)]
const redHouse = cut(64, 48, 64), blueHouse = cut(128, 48, 64), bush = cut(128, 0, 16), rock = cut(112, 0, 16)

const lamp = sprite(10, 36, [
  ['#55506b', 4, 10, 2, 24], ['#55506b', 3, 31, 4, 4], ['#ffe9a0', 2, 4, 6, 6], ['#fffbe6', 4, 5, 2, 4], ['#55506b', 2, 2, 6, 2],
])

const bench = sprite(28, 17, [
  [darkWood, 3, 4, 2, 12], [darkWood, 23, 4, 2, 12], [wood, 1, 1, 26, 3], [wood, 1, 5, 26, 2], ['#c98a4b', 1, 9, 26, 4],
])

const stall = sprite(60, 48, [
  ['#5c3a28', 5, 16, 50, 18], [darkWood, 3, 14, 2, 22], [darkWood, 55, 14, 2, 22], [wood, 8, 25, 44, 1],
  ['#5581c4', 11, 21, 6, 4], [gold, 23, 22, 7, 3], ['#4f9d87', 35, 20, 4, 5], [red, 44, 22, 6, 3],
  [wood, 2, 34, 56, 13], ['#dca866', 1, 32, 58, 4], [darkWood, 2, 41, 56, 1], [shadow, 2, 36, 56, 1],
  ['#4f9d4f', 7, 26, 7, 5], ['#c96f4a', 8, 30, 5, 4], ['#ecc96b', 42, 31, 11, 2], ['#ecc96b', 45, 28, 5, 3],
  ...[0, 1, 2, 3, 4, 5, 6].flatMap(i => /** @type {Box[]} */ ([
    [i % 2 ? linen : red, 2 + 8 * i, 2, 8, 14], [i % 2 ? linen : red, 3 + 8 * i, 16, 6, 2], [shadow, 2 + 8 * i, 12, 8, 4],
  ])),
])

const basin = sprite(60, 46, [
  ...oval('#8d8896', 30, 31, 28, 14), ...oval('#d9d4d2', 30, 27, 28, 14), ...oval('#7f7a8c', 30, 27, 24, 11),
  ...oval(water, 30, 28, 23, 10), ...oval(shallows, 30, 28, 13, 5), [stone, 27, 14, 6, 15], ['#8d8896', 31, 14, 2, 15],
  ...oval('#8d8896', 30, 14, 10, 4), ...oval('#d9d4d2', 30, 12, 10, 4), ...oval(shallows, 30, 12, 8, 3), [stone, 29, 5, 2, 7],
])

/** @type {Prop} */
const fountain = {
  y: 8,
  draw(pen, time) {
    pen.drawImage(basin, -30, -30)
    for (let drop = 0; drop < 28; drop++) {
      const age = (time / 1400 + noise(drop, 1)) % 1, angle = drop * 2.4
      const y = -26 - 26 * age + (50 + 6 * Math.sin(angle)) * age * age
      paint(pen, ['#e6f8ff', Math.round(18 * age * Math.cos(angle)), Math.round(y), 1, 2])
    }
  },
}

/** @type {Prop} */
const fish = {
  y: -8,
  draw(pen, time) {
    for (const angle of [time / 2000, time / 2700 + 3]) {
      const x = Math.round(116 + 11 * Math.cos(angle)), y = Math.round(9 + 4 * Math.sin(angle))
      paint(pen, ['#f59a4a', x - 2, y, 4, 2], [linen, Math.sin(angle) > 0 ? x + 2 : x - 3, y - 1, 1, 3])
    }
  },
}

/** It burns at the edge of the square during a party. @type {Prop} */
export const bonfire = {
  y: 96,
  draw(pen, time) {
    paint(pen, ...oval('#ffb34730', 0, 96, 24, 12), ...oval('#8d8896', 0, 98, 12, 5), ...oval(outline, 0, 97, 9, 3))
    paint(pen, ...flames(0, 96, 7, time), [darkWood, -8, 95, 16, 3], [wood, -5, 97, 10, 2])
  },
}

/** @param {number} x @param {number} y @param {number} radius @param {number} time @returns {Box[]} */
function flames(x, y, radius, time) {
  return Array.from({ length: 2 * radius }, (_, i) => i - radius).flatMap(dx => {
    const height = Math.round(radius * (2 + noise(dx, Math.floor(time / 140))) - 1.7 * Math.abs(dx + 0.5))
    return [['#ef6a2e', x + dx, y - height, 1, height], [gold, x + dx, y - (height >> 1), 1, height >> 1]]
  })
}

/** Paints a lawn of 62 by 34 pixels with a stone rim and flowers. @param {Pen} pen @param {number} x */
function paintGarden(pen, x) {
  paint(pen, [shadow, x + 1, -5, 63, 35], [outline, x, -7, 62, 35], ['#8d8896', x + 1, -6, 60, 33])
  paint(pen, ['#d9d4d2', x + 1, -6, 60, 30], ['#5a9a4c', x + 3, -4, 56, 26], ['#74b35b', x + 3, -2, 56, 24])
  for (let i = 0; i < 26; i++) {
    const left = x + 5 + 2 * i, top = Math.floor(19 * noise(i, x)), color = [red, gold, '#f7b8d2', linen][i % 4]
    paint(pen, ['#4a8a44', left, top + 1, 1, 3], [color, left - 1, top, 3, 1], [color, left, top - 1, 1, 3])
  }
}

/** Returns a lawn of 800 by 640 pixels with the paved square in its middle. */
function paintSquare() {
  const pen = sheet(800, 640)
  pen.translate(400, 320)

  for (let y = -320; y < 320; y += 16) {
    for (let x = -400; x < 400; x += 16) {
      pen.drawImage(village, 0, 0, 16, 16, x, y, 16, 16)
      pen.drawImage(village, 16 * Math.floor(7 * noise(x, y) ** 2), 0, 16, 16, x, y, 16, 16)
    }
  }

  paint(pen, ['#c4a068', -400, 6, 800, 32], ['#dec088', -400, 8, 800, 28])
  paint(pen, ['#5a9a4c', -186, -58, 372, 140], ['#a98d6c', -185, -58, 370, 138], ['#efdfbc', -184, -58, 368, 136])
  paint(pen, ['#c9ab7e', -181, -56, 362, 131])
  for (let y = -55, row = 0; y < 74; y += 5, row++) {
    for (let x = -180 + 4 * (row % 2); x < 176; x += 8) {
      const ring = Math.hypot((x + 4) / 1.55, y)
      const isInlay = ring < 29 || (ring > 36 && ring < 42)
      const shades = isInlay ? ['#cf9470', '#d8a07a', '#c98b69'] : ['#e2c796', '#dcc08d', '#e7cfa2']
      paint(pen, [shades[Math.floor(3 * noise(x, y))], x, y, 7, 4])
    }
  }

  paint(pen, ...oval(shadow, 1, 6, 31, 14))
  paintGarden(pen, -147)
  paintGarden(pen, 85)
  paint(pen, ...oval('#dec088', 116, 9, 26, 12), ...oval(shallows, 116, 9, 24, 10), ...oval(water, 116, 10, 20, 8))
  paint(pen, ...oval('#4f9d4f', 102, 8, 4, 2), ['#f7b8d2', 101, 6, 2, 2], ...oval('#4f9d4f', 128, 14, 3, 2))

  for (const left of [-168, -76, 36, 128]) {
    paint(pen, [darkWood, left, 86, 40, 12], ['#5c3a28', left + 1, 87, 38, 9])
    for (let i = 0; i < 12; i++) {
      const x = left + 2 + 3 * i, y = 85 + 5 * (i % 2)
      paint(pen, ['#4f9d4f', x, y + 2, 3, 3], [[red, gold, '#f7b8d2', linen][(i >> 1) % 4], x, y, 3, 3])
    }
  }
  return pen.canvas
}

function plantWoods() {
  const woods = []
  for (let y = -300; y < 340; y += 26) {
    for (let left = -400; left < 410; left += 30) {
      const x = left + Math.floor(16 * noise(left, y))
      const isClearing = Math.abs(x) < 208 && y > -100 && y < 135
      const isRoad = y > 0 && y < 64
      if (isClearing || isRoad || noise(y, x) < 0.2) continue
      woods.push(standing(trees[[0, 0, 3, 3, 1, 2][Math.floor(6 * noise(x, y + 1))]], x, y))
    }
  }
  return woods
}

const lawn = paintSquare()

/** @type {Place} */
export const square = {
  view: { left: -216, top: -128, right: 216, bottom: 104 },
  drawGround: pen => pen.drawImage(lawn, -400, -320),
  spots: {
    home: { left: -30, top: -118, right: 30, bottom: -58 },
    shop: { left: 50, top: -102, right: 110, bottom: -56 },
    daily: { left: 88, top: -4, right: 144, bottom: 24 },
  },
  props: [
    ...plantWoods(),
    standing(blueHouse, -152, -54), standing(blueHouse, -78, -56), standing(redHouse, 0, -54),
    standing(stall, 80, -54), standing(redHouse, 156, -55), standing(trees[2], -190, -40), standing(trees[1], 198, -36),
    standing(bush, -115, -55), standing(bush, 40, -55), standing(bush, -194, 70), standing(bush, 196, 84),
    standing(trees[2], -116, 16), standing(rock, -100, 112), standing(bush, 100, 110),
    standing(bench, -113, -48), standing(bench, 102, 92), standing(bench, -102, 92),
    ...[[-180, -48], [-40, -50], [118, -50], [-180, 80], [180, 80]].map(([x, y]) => standing(lamp, x, y)),
    fountain, fish,
  ],
}

/** Returns a room whose floor of 10 by 6 tiles begins at 8, 48. */
function paintRoom() {
  const pen = sheet(176, 160)
  pen.translate(8, 48)
  paint(pen, [outline, -7, -47, 174, 150], [darkWood, -6, -46, 172, 148], [wood, -6, -46, 172, 2], [outline, -1, -41, 162, 138])

  paint(pen, ['#f0dcb4', 0, -40, 160, 40])
  for (let x = 2; x < 160; x += 8) paint(pen, ['#e6cb9c', x, -40, 3, 28])
  paint(pen, ['#7fa58a', 0, -13, 160, 13], [linen, 0, -14, 160, 2], [darkWood, 0, -2, 160, 2], [shadow, 0, -40, 160, 2])
  for (let x = 3; x < 160; x += 10) paint(pen, ['#6d9379', x, -10, 5, 6])

  paint(pen, ['#a86f42', 0, 0, 160, 96])
  for (let y = 0; y < 96; y += 6) {
    for (let x = -Math.floor(32 * noise(y, 0)); x < 160; x += 32) {
      const left = Math.max(x, 0), shade = ['#cf9a5f', '#c8915a', '#d4a268'][Math.floor(3 * noise(x, y))]
      paint(pen, [shade, left, y, Math.min(x + 31, 160) - left, 5])
    }
  }
  paint(pen, [shadow, 0, 0, 160, 3])

  for (const x of [24, 112]) {
    paint(pen, [darkWood, x, -35, 24, 20], ['#a9dcf0', x + 2, -33, 20, 16], ['#86bf6b', x + 2, -22, 20, 5])
    paint(pen, ['#fff', x + 4, -30, 5, 2], [darkWood, x + 11, -33, 2, 16], [wood, x - 2, -16, 28, 2])
    paint(pen, [red, x - 3, -36, 5, 18], [red, x + 22, -36, 5, 18], [outline, x - 5, -37, 34, 1])
    for (let y = 3; y < 27; y++) paint(pen, ['#fff3c030', x + (y >> 1), y, 24, 1])
  }

  paint(pen, [outline, 65, -25, 30, 26], ['#b5654a', 66, -24, 28, 24], ['#b5654a', 70, -40, 20, 16], [shadow, 70, -40, 20, 14])
  for (let y = -20; y < 0; y += 4) paint(pen, ['#96503c', 66, y, 28, 1])
  paint(pen, [darkWood, 63, -26, 34, 3], [outline, 73, -16, 14, 2], [outline, 71, -14, 18, 14], [stone, 65, 0, 30, 3])
  paint(pen, [darkWood, 68, 96, 24, 7], [red, 69, 91, 22, 11], [gold, 71, 93, 18, 7], [red, 72, 94, 16, 5])
  return pen.canvas
}

const walls = paintRoom()

/** @type {Prop} */
const hearth = { y: 0, draw: (pen, time) => paint(pen, ...flames(80, -1, 5, time)) }

/** @type {Place} */
export const room = {
  view: { left: -8, top: -48, right: 168, bottom: 104 },
  drawGround: pen => pen.drawImage(walls, -8, -48),
  spots: { out: { left: 66, top: 92, right: 94, bottom: 112 } },
  props: [hearth],
}
