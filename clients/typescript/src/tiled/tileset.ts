// Looks up the tiles of a map's tilesets, as internal/tiledmap/tileset.go does, and loads their images.

import { beside, isTrue, read, type Layer, type MapFile, type TileInfo, type TilesetFile } from './format.js'
import { loadImage } from './images.js'
import { moved, rectangle, shapesOf } from './shapes.js'
import type { Area, MapImage } from './types.js'

interface Tileset extends TilesetFile {
  /** Of the file that has the tileset. */
  url: URL
  byID: Map<number, TileInfo>
}

/** A tile that the map uses. */
interface Tile {
  set: Tileset
  info: TileInfo | undefined
  collides: boolean
  /** The tile's part of its image. It has the tile's size, even if the image is not loaded. */
  frame: Area
  /** Missing if the tile is not drawn. */
  image?: MapImage
}

/** A tile as a layer or an object shows it: flipped, and with the size that it then has. */
export interface Stamp {
  tile: Tile
  gid: number
  width: number
  height: number
}

/** The highest bits of a tile's number say how it is flipped and rotated. */
export const flipped = { x: 0x80000000, y: 0x40000000, diagonal: 0x20000000 }
const numberBits = 0x0fffffff

export class Tilesets {
  /** The longest side of any tile that the map uses, in pixels. */
  longest = 0

  private tiles = new Map<number, Tile>()
  /** By address and transparent color. */
  private images = new Map<string, Promise<MapImage>>()

  /** The sets are sorted by their first numbers. */
  private constructor(private sets: Tileset[]) {}

  static async read(file: MapFile, map: URL) {
    const external = new Map<string, Promise<Tileset>>()

    const sets = await Promise.all((file.tilesets ?? []).map(async listed => {
      if (!listed.source) return indexed(listed, map)

      const url = beside(map, listed.source)
      if (!external.has(url.href)) external.set(url.href, read<TilesetFile>(url).then(set => indexed(set, url)))
      return { ...await external.get(url.href)!, firstgid: listed.firstgid }
    }))
    return new Tilesets(sets.sort((a, b) => a.firstgid - b.firstgid))
  }

  /** Finds the tiles that the layers use, and loads the images that are needed. Call this before stampOf. */
  async loadImages(layers: Layer[]) {
    const drawn = new Map<number, boolean>()
    for (const layer of layers) {
      const use = (gid = 0) => drawn.set(gid & numberBits, !!layer.visible || !!drawn.get(gid & numberBits))
      for (const gid of layer.gids) if (gid) use(gid)
      for (const { gid } of layer.objects ?? []) if (gid) use(gid)
    }

    await Promise.all(Array.from(drawn, ([number, isDrawn]) => this.add(number, isDrawn)))
    for (const { frame } of this.tiles.values()) this.longest = Math.max(this.longest, frame.width, frame.height)

    return Promise.all(this.images.values())
  }

  /** Looks up a tile by its number in the map. The number 0 is no tile. */
  stampOf(gid: number): Stamp | undefined {
    const tile = this.tiles.get(gid & numberBits)
    if (!tile) return undefined

    const { width, height } = tile.frame
    return gid & flipped.diagonal ? { tile, gid, width: height, height: width } : { tile, gid, width, height }
  }

  private async add(number: number, drawn: boolean) {
    const set = this.sets.findLast(set => set.firstgid <= number)
    if (!set || !number) return

    const id = number - set.firstgid
    const info = set.byID.get(id)
    const shaped = !!info?.objectgroup?.objects?.some(object => shapesOf(object).length) // a point is no shape
    const collides = !!info && (shaped || isTrue(info, 'collides'))

    if (set.image) {
      const image = drawn ? await this.image(beside(set.url, set.image), set.transparentcolor) : undefined
      this.tiles.set(number, { set, info, collides, ...inSheet(set, id, image) })
    } else if (info?.image) { // Tiled has no transparent color in a collection
      const image = await this.image(beside(set.url, info.image))
      this.tiles.set(number, { set, info, collides, image, frame: inCollection(info, image) })
    } else {
      throw new Error(`the tile with the number ${number} is in no tileset.`)
    }
  }

  private image(url: URL, transparent = '') {
    const key = `${url.href} ${transparent}`
    if (!this.images.has(key)) this.images.set(key, loadImage(url, transparent))
    return this.images.get(key)!
  }
}

function indexed(set: TilesetFile, url: URL): Tileset {
  return { ...set, url, byID: new Map(set.tiles?.map(tile => [tile.id, tile])) }
}

/** Finds a tile in the image of its tileset. That may have shrunk, and no longer have the tile. */
function inSheet(set: Tileset, id: number, image?: MapImage) {
  const { tilewidth: width, tileheight: height, margin = 0, spacing = 0 } = set
  const columns = image ? Math.floor((image.width - margin + spacing) / (width + spacing)) : 0
  const rows = image ? Math.floor((image.height - margin + spacing) / (height + spacing)) : 0
  if (columns < 1 || id >= columns * rows) return { frame: { x: 0, y: 0, width, height } }

  const x = margin + id % columns * (width + spacing)
  const y = margin + Math.floor(id / columns) * (height + spacing)
  return { image, frame: { x, y, width, height } }
}

/** Returns which part of its own image a tile is. */
function inCollection(info: TileInfo, image: MapImage): Area {
  const { x = 0, y = 0, width = 0, height = 0, imagewidth = 0, imageheight = 0 } = info
  if (width || height) return { x, y, width, height }

  // The server can measure only these formats, and takes the declared size of the others.
  if (/\.(png|gif|jpe?g)$/i.test(info.image!)) return { x: 0, y: 0, width: image.width, height: image.height }
  return { x: 0, y: 0, width: imagewidth, height: imageheight }
}

/** Returns a tile's collision shapes, or else its whole picture, from the picture's top left corner. */
export function shapesOfTile({ gid, width, height, tile: { info } }: Stamp) {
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
