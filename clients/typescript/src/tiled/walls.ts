// Finds the walls of a map. tiled/layers.go does the same for the server: change both together.

import { moved, place, shapesOf, tilesUnder, type Shape } from './shapes'
import type { Layer, MapObject, Property, Tileset } from './tiled'
import { flipped, originOf, shapesOfTile, stampOf, type Stamp } from './tileset'

export function isTrue({ properties = [] }: { properties?: Property[] }, name: string) {
  return properties.some(p => String(p.name).toLowerCase() === name && /^(true|1)$/i.test(String(p.value)))
}

/** Reports whether the name of a layer, or the class of an object, stands for the property collides. */
export function meansWalls(name = '') {
  return /^collisions?$/i.test(name)
}

/** Returns a function that reports whether a tile is a wall. Everything outside of the map is one. */
export function findWalls(layers: Layer[], tilesets: Tileset[], side: number, columns: number, rows: number) {
  const walls = new Uint8Array(columns * rows)
  function block(shapes: Shape[]) {
    for (const i of tilesUnder(shapes, side, columns, rows)) walls[i] = 1
  }

  for (const layer of layers) {
    for (const object of layer.objects) block(wallsOf(object, layer, tilesets))

    for (const [i, gid] of layer.data.entries()) {
      const tile = stampOf(tilesets, gid)
      if (!tile || !(layer.collides || collides(tile))) continue

      if (tile.width === side && tile.height === side) {
        walls[i] = 1
      } else { // a large tile extends up and to the right from its place
        const left = i % columns * side, top = (Math.floor(i / columns) + 1) * side - tile.height
        block(moved(shapesOfTile(tile), p => ({ x: left + p.x, y: top + p.y })))
      }
    }
  }

  return (x: number, y: number) => x < 0 || y < 0 || x >= columns || y >= rows || walls[y * columns + x] === 1
}

function collides({ info }: Stamp) {
  return !!info && (!!info.objectgroup?.objects?.length || isTrue(info, 'collides'))
}

function wallsOf(object: MapObject, layer: Layer, tilesets: Tileset[]): Shape[] {
  const tile = stampOf(tilesets, (object.gid ?? 0) & ~flipped.diagonal) // an object has a rotation instead
  const className = object.type || object.class || tile?.info?.type || tile?.info?.class
  const isWall = layer.collides || isTrue(object, 'collides') || meansWalls(className) || (tile && collides(tile))
  if (!isWall) return []
  if (!tile) return shapesOf(object)

  const origin = originOf(tile.set)
  return moved(shapesOfTile(tile), p => place(object, {
    x: (p.x / tile.width - origin.x) * (object.width || tile.width),
    y: (p.y / tile.height - origin.y) * (object.height || tile.height),
  }))
}
