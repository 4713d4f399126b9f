import type { MapImage } from './types.js'

/** Loads an image, and erases its transparent color, if it has one: rrggbb, with or without a # before it. */
export async function loadImage(url: URL, transparent: string): Promise<MapImage> {
  const image = new Image()
  image.crossOrigin = 'anonymous' // or neither WebGL nor a canvas may read an image of another site

  await new Promise((loaded, failed) => {
    image.onload = loaded
    image.onerror = () => failed(new Error(`${url.pathname} is missing, or is no image that this browser can show.`))
    image.src = url.href
  })

  const color = /^#?([0-9a-f]{6})$/i.exec(transparent)?.[1]
  return color ? without(parseInt(color, 16), image) : image
}

async function without(color: number, image: HTMLImageElement) {
  const canvas = document.createElement('canvas')
  canvas.width = image.width
  canvas.height = image.height

  // The color is that in the file, before the file's gamma or color profile is applied.
  const context = canvas.getContext('2d')!
  context.drawImage(await createImageBitmap(image, { colorSpaceConversion: 'none' }), 0, 0)

  const pixels = context.getImageData(0, 0, canvas.width, canvas.height)
  const rgba = new DataView(pixels.data.buffer)
  const opaque = color * 0x100 + 0xff
  for (let at = 0; at < rgba.byteLength; at += 4) {
    if (rgba.getUint32(at) === opaque) rgba.setUint32(at, 0)
  }

  context.putImageData(pixels, 0, 0)
  return canvas
}
