// Finds the walls of a map. internal/tiledmap/layers.go does the same for the server: change both together.

import { isTrue, meansWalls, named, type Layer, type MapFile, type MapObject, type Pixel } from './format.js'
import { moved, place, shapesOf, tilesUnder, type Shape } from './shapes.js'
import { flipped, originOf, shapesOfTile, type Stamp, type Tilesets } from './tileset.js'

/** Limits the work on a damaged map. It never counts more than tiles/tiled does, so it allows what that allows. */
export class Budget {
  private steps = 2 ** 30

  spend(steps: number) {
    this.steps -= steps
    if (this.steps < 0) throw new Error('it has too many layers or shapes.')
  }

  spendOnTiles(count: number) {
    this.spend(4 * count)
  }

  spendOnShapesOf({ tile }: Stamp) {
    for (const { polygon, polyline, ellipse } of tile.info?.objectgroup?.objects ?? []) {
      this.spend(16 * Math.max(ellipse ? 36 : 4, polygon?.length ?? 0, 2 * (polyline?.length ?? 0)))
    }
  }
}

/** Returns a function that reports whether a tile is a wall. Everything outside of the map is one. */
export function findWalls(file: MapFile, layers: Layer[], tilesets: Tilesets, budget: Budget) {
  const { width: columns, height: rows, tilewidth: side } = file
  const walls = new Uint8Array(columns * rows)

  function block(shapes: Shape[]) {
    for (const i of tilesUnder(shapes, side, columns, rows, steps => budget.spend(steps))) walls[i] = 1
  }

  /** move takes a point of the tile's picture to the map. */
  function blockStamp(stamp: Stamp, move: (p: Pixel) => Pixel) {
    budget.spendOnShapesOf(stamp)
    block(moved(shapesOfTile(stamp), move))
  }

  function blockTile(stamp: Stamp, i: number) {
    if (stamp.width === side && stamp.height === side) {
      walls[i] = 1
      return
    }

    // A large tile extends up and to the right from its place.
    const left = i % columns * side, top = (Math.floor(i / columns) + 1) * side - stamp.height
    blockStamp(stamp, p => ({ x: left + p.x, y: top + p.y }))
  }

  function blockObject(object: MapObject, inWallLayer: boolean) {
    const stamp = tilesets.stampOf((object.gid ?? 0) & ~flipped.diagonal) // an object has a rotation instead
    if (!isWall(object, inWallLayer, stamp)) return
    if (!stamp) return block(shapesOf(object))

    const origin = originOf(stamp.tile.set)
    blockStamp(stamp, p => place(object, {
      x: (p.x / stamp.width - origin.x) * (object.width || stamp.width),
      y: (p.y / stamp.height - origin.y) * (object.height || stamp.height),
    }))
  }

  for (const layer of layers) {
    const collides = isTrue(layer, 'collides')
    for (const object of layer.objects ?? []) blockObject(object, collides)

    layer.gids.forEach((gid, i) => {
      const stamp = gid && tilesets.stampOf(gid)
      if (stamp && (collides || stamp.tile.collides)) blockTile(stamp, i)
    })
  }

  return (x: number, y: number) => !(x >= 0 && x < columns) || walls[Math.floor(y) * columns + Math.floor(x)] !== 0
}

/** An object's own property collides overrides what it inherits from its class, its tile and its layer. */
function isWall(object: MapObject, inWallLayer: boolean, stamp?: Stamp) {
  if (named(object, 'collides').length) return isTrue(object, 'collides')

  const info = stamp?.tile.info
  if (meansWalls(object.type || object.class || info?.type || info?.class)) return true
  return stamp ? inWallLayer || stamp.tile.collides : inWallLayer && !object.text
}
