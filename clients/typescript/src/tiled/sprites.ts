// Says where Tiled draws the tiles and tile objects of a layer.

import type { Layer, MapFile, MapObject } from './format.js'
import { place } from './shapes.js'
import { flipped, originOf, type Tilesets } from './tileset.js'
import type { Area, Sprite } from './types.js'

const { ceil, floor, hypot, max, min, PI } = Math

/** Returns the function sprites of a layer. */
export function spritesOf(file: MapFile, layer: Layer, tilesets: Tilesets): (view?: Area) => Sprite[] {
  if (layer.type === 'tilelayer') return view => tilesIn(file, layer, tilesets, view)

  const objects = (layer.objects ?? []).filter(object => object.visible ?? true)
  if (layer.draworder !== 'index') objects.sort((a, b) => (a.y ?? 0) - (b.y ?? 0))

  const sprites = objects.flatMap(object => objectSprite(object, layer, tilesets) ?? [])
  return view => sprites.filter(sprite => !view || isNear(sprite, view))
}

function tilesIn(file: MapFile, layer: Layer, tilesets: Tilesets, view?: Area) {
  const side = file.tilewidth, order = file.renderorder || 'right-down'
  const { x, y, width, height } = view ?? { x: 0, y: 0, width: file.width * side, height: file.height * side }

  // A large tile extends up and to the right, so it can be in view while its place is not.
  const overhang = max(tilesets.longest - side, 0)
  const columns = range(max(floor((x - overhang) / side), 0), min(ceil((x + width) / side), file.width))
  const rows = range(max(floor(y / side), 0), min(ceil((y + height + overhang) / side), file.height))
  if (order.startsWith('left')) columns.reverse()
  if (order.endsWith('up')) rows.reverse()

  const sprites: Sprite[] = []
  for (const row of rows) {
    for (const column of columns) {
      const stamp = tilesets.stampOf(layer.gids[row * file.width + column]!)
      if (!stamp?.tile.image) continue

      const { image, frame } = stamp.tile
      sprites.push({
        image,
        frame,
        x: column * side + stamp.width / 2,
        y: (row + 1) * side - stamp.height / 2,
        width: frame.width,
        height: frame.height,
        ...orientationOf(stamp.gid),
        opacity: layer.opacity ?? 1,
      })
    }
  }
  return sprites
}

function range(start: number, end: number) {
  return Array.from({ length: end - start }, (_, i) => start + i)
}

/** A flip along the diagonal is another flip and a quarter turn. */
function orientationOf(gid: number) {
  const x = !!(gid & flipped.x), y = !!(gid & flipped.y)
  return gid & flipped.diagonal ? { flipX: y, flipY: !x, rotation: PI / 2 } : { flipX: x, flipY: y, rotation: 0 }
}

function objectSprite(object: MapObject, layer: Layer, tilesets: Tilesets): Sprite | undefined {
  const stamp = tilesets.stampOf((object.gid ?? 0) & ~flipped.diagonal) // an object has a rotation instead
  if (!stamp?.tile.image) return undefined

  const { image, frame, set } = stamp.tile
  const width = object.width || frame.width, height = object.height || frame.height
  const origin = originOf(set)

  return {
    image,
    frame,
    ...place(object, { x: (0.5 - origin.x) * width, y: (0.5 - origin.y) * height }),
    width,
    height,
    ...orientationOf(stamp.gid),
    rotation: (object.rotation ?? 0) * PI / 180,
    opacity: (layer.opacity ?? 1) * (object.opacity ?? 1),
  }
}

/** Reports whether a sprite may reach into a view, however it is turned. */
function isNear({ x, y, width, height }: Sprite, view: Area) {
  const reach = hypot(width, height) / 2
  return x + reach > view.x && x - reach < view.x + view.width && y + reach > view.y && y - reach < view.y + view.height
}
