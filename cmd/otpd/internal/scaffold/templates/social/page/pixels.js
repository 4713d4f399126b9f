// Makes pixel art from rectangles.

/** @typedef {[color: string, x: number, y: number, width: number, height: number]} Box */
/** @typedef {CanvasRenderingContext2D} Pen */

export const tile = 16 // pixels
export const outline = '#3b2738'

/** Returns the pen of a new canvas. @param {number} width @param {number} height */
export function sheet(width, height) {
  return /** @type {Pen} */ (Object.assign(document.createElement('canvas'), { width, height }).getContext('2d'))
}

/** @param {Pen} pen @param {Box[]} boxes */
export function paint(pen, ...boxes) {
  for (const [color, x, y, width, height] of boxes) {
    pen.fillStyle = color
    pen.fillRect(x, y, width, height)
  }
}

/**
 * Returns an ellipse as rows of pixels.
 * @param {string} color @param {number} x @param {number} y @param {number} rx @param {number} ry
 * @returns {Box[]}
 */
export function oval(color, x, y, rx, ry) {
  return Array.from({ length: 2 * ry }, (_, row) => {
    const half = Math.round(rx * Math.sqrt(1 - ((row + 0.5 - ry) / ry) ** 2))
    return [color, x - half, y - ry + row, 2 * half, 1]
  })
}

/** Returns a picture of boxes with an outline. @param {number} width @param {number} height @param {Box[]} boxes */
export function sprite(width, height, boxes) {
  const pen = sheet(width, height)
  for (const [, x, y, w, h] of boxes) paint(pen, [outline, x - 1, y, w + 2, h], [outline, x, y - 1, w, h + 2])
  paint(pen, ...boxes)
  return pen.canvas
}

/** Returns a number from 0 to 1 that is always the same for a point. @param {number} x @param {number} y */
export function noise(x, y) {
  const n = Math.sin(x * 127.1 + y * 311.7) * 43758.5453
  return n - Math.floor(n)
}

/** @param {string} file */
export async function loadImage(file) {
  const image = Object.assign(new Image(), { src: file })
  await new Promise((resolve, reject) => Object.assign(image, { onload: resolve, onerror: reject }))
  return image
}
