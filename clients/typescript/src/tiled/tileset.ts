// Looks up the tiles of a map's tilesets, as tiled/tileset.go does.

import { moved, rectangle, shapesOf } from './shapes'
import type { Tileset } from './tiled'

/** A tile of a tileset, flipped as a layer or an object shows it. */
export type Stamp = NonNullable<ReturnType<typeof stampOf>>

/** The highest bits of a tile's number say how it is flipped and rotated. */
export const flipped = { x: 0x80000000, y: 0x40000000, diagonal: 0x20000000 }
const numberBits = 0x0fffffff

/** Looks up a tile by its number in the map. The number 0 is no tile. */
export function stampOf(tilesets: Tileset[], gid: number) {
  const number = gid & numberBits
  const set = number && tilesets.filter(set => set.firstgid <= number).at(-1)
  if (!set) return undefined

  const id = number - set.firstgid
  const [width, height] = gid & flipped.diagonal ? [set.tileheight, set.tilewidth] : [set.tilewidth, set.tileheight]
  return { set, id, gid, width, height, info: set.byID.get(id) }
}

/** Returns a tile's collision shapes, or else its whole picture, from the picture's top left corner. */
export function shapesOfTile({ gid, width, height, info }: Stamp) {
  const shapes = info?.objectgroup?.objects?.flatMap(shapesOf)
  if (!shapes?.length) return [rectangle(0, 0, width, height)]

  return moved(shapes, p => {
    const [x, y] = gid & flipped.diagonal ? [p.y, p.x] : [p.x, p.y]
    return { x: gid & flipped.x ? width - x : x, y: gid & flipped.y ? height - y : y }
  })
}

/** Returns which point of its picture is a tile object's position: 0, 0 is top left, and 1, 1 is bottom right. */
export function originOf({ objectalignment }: Tileset) {
  const alignment = !objectalignment || objectalignment === 'unspecified' ? 'bottomleft' : objectalignment
  const between = (start: string, end: string) => alignment.includes(start) ? 0 : alignment.includes(end) ? 1 : 0.5
  return { x: between('left', 'right'), y: between('top', 'bottom') }
}
