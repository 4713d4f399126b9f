// Draws the tiles and tile objects of a map where Tiled draws them.

import Phaser from 'phaser'
import type { Layer, TiledMap, Tileset } from './tiled'
import { flipped, originOf, stampOf } from './tileset'

/** Sprites are sorted by their row, between these two. */
export const depth = { ground: -1, above: 10_000 }

/** The scene must have loaded each tileset's image under the tileset's name. */
export function drawMap(scene: Phaser.Scene, map: TiledMap) {
  const tilemap = makeTilemap(scene, map)

  for (const layer of map.layers.filter(layer => layer.visible)) {
    const drawn = layer.type === 'tilelayer' ? [drawTiles(tilemap, layer, map)] : drawObjects(tilemap, layer, map)
    for (const part of drawn) part.setDepth(layer.above ? depth.above : depth.ground)
  }
}

function makeTilemap(scene: Phaser.Scene, { json }: TiledMap) {
  const tilesets = json.tilesets.map(set => measured(set, scene.textures.get(set.name).getSourceImage()))

  // Phaser fails on a tile that is no longer in its image.
  function exists(gid: number) {
    const tile = stampOf(tilesets, gid)
    return tile && tile.id < tile.set.tilecount!
  }
  const layers = json.layers.map(layer => ({ ...layer, data: layer.data.map(gid => exists(gid) ? gid : 0) }))

  scene.cache.tilemap.add('map', { format: Phaser.Tilemaps.Formats.TILED_JSON, data: { ...json, tilesets, layers } })
  const tilemap = scene.make.tilemap({ key: 'map', insertNull: true })
  for (const set of tilesets) tilemap.addTilesetImage(set.name)!.updateTileData(set.imagewidth, set.imageheight)
  return tilemap
}

/** Counts the tiles in an image as Tiled does. The numbers in the tileset's file may be missing or out of date. */
function measured(set: Tileset, image: { width: number; height: number }) {
  const { margin = 0, spacing = 0 } = set
  const columns = Math.floor((image.width - margin + spacing) / (set.tilewidth + spacing))
  const rows = Math.floor((image.height - margin + spacing) / (set.tileheight + spacing))

  return {
    ...set,
    tilecount: columns * rows,
    imagewidth: columns * (set.tilewidth + spacing) - spacing + 2 * margin,
    imageheight: rows * (set.tileheight + spacing) - spacing + 2 * margin,
  }
}

function drawTiles(tilemap: Phaser.Tilemaps.Tilemap, layer: Layer, { json }: TiledMap) {
  const drawn = tilemap.createLayer(layer.name, tilemap.tilesets) as Phaser.Tilemaps.TilemapLayer
  const side = json.tilewidth
  let longest = side

  // Tiled aligns a tile's lower left corner. Phaser aligns the upper one, and then turns the tile around its middle.
  for (const tile of drawn.layer.data.flat().filter(Boolean)) {
    const { set, width, height } = stampOf(json.tilesets, layer.data[tile.y * json.width + tile.x])!
    tile.pixelX = tile.x * side + (width - set.tilewidth) / 2
    tile.pixelY = (tile.y + 1) * side - (height + set.tileheight) / 2
    longest = Math.max(longest, width, height)
  }

  // A large tile can be in view while its place is not.
  const padding = Math.ceil(longest / side)
  return drawn.setCullPadding(padding, padding).setRenderOrder(json.renderorder)
}

function drawObjects(tilemap: Phaser.Tilemaps.Tilemap, layer: Layer, { json }: TiledMap) {
  const objects = layer.objects.filter(object => object.gid && (object.visible ?? true))
  if (layer.draworder !== 'index') objects.sort((a, b) => (a.y ?? 0) - (b.y ?? 0))

  return objects.flatMap(({ gid = 0, x = 0, y = 0, width, height, rotation, opacity = 1 }) => {
    const tile = stampOf(json.tilesets, gid)
    const frame = tile && frameOf(tilemap.getTileset(tile.set.name)!, tile.id)
    if (!tile || !frame) return []

    const origin = originOf(tile.set)
    return tilemap.scene.add.image(x, y, tile.set.name, frame)
      .setOrigin(origin.x, origin.y)
      .setDisplaySize(width || tile.set.tilewidth, height || tile.set.tileheight)
      .setFlip(!!(gid & flipped.x), !!(gid & flipped.y))
      .setAngle(rotation)
      .setAlpha(layer.opacity * opacity)
  })
}

/** Adds a frame for a tile to its tileset's texture, and returns the frame's name. */
function frameOf(set: Phaser.Tilemaps.Tileset, id: number) {
  const corner = set.getTileTextureCoordinates(set.firstgid + id) as { x: number; y: number } | null
  if (!corner) return undefined

  const texture = set.image!, name = `tile ${id}`
  texture.add(name, 0, corner.x, corner.y, set.tileWidth, set.tileHeight)
  texture.firstFrame = '__BASE' // tile layers need the whole image to stay the default frame
  return name
}
