// Maps of Tiled (https://www.mapeditor.org): @otpd/client/tiled. It finds the walls that the Go package tiles/tiled
// finds, and says what to draw where, with any engine.

import { flatten, isTrue, readMap, unpack, type Layer } from './tiled/format.js'
import { spritesOf } from './tiled/sprites.js'
import { Tilesets } from './tiled/tileset.js'
import type { TiledMap } from './tiled/types.js'
import { Budget, findWalls } from './tiled/walls.js'

export type { Area, MapImage, MapLayer, Sprite, TiledMap } from './tiled/types.js'

/**
 * Loads a map in XML or JSON, with its tilesets and the images that it uses. A relative address starts at the page.
 * It needs a browser.
 *
 * Load the same map with `tiled.Load` on your server: that checks it more thoroughly, and says what to change.
 */
export async function loadMap(address: string | URL): Promise<TiledMap> {
  const url = new URL(address, document.baseURI)
  try {
    return await load(url)
  } catch (cause) {
    throw new Error(`The map ${url.pathname} cannot be loaded: ${(cause as Error).message}`, { cause })
  }
}

async function load(url: URL): Promise<TiledMap> {
  const file = await readMap(url)
  const budget = new Budget()

  const count = file.width * file.height
  const listed = flatten(file.layers ?? [])
  budget.spendOnTiles(count * listed.filter(layer => layer.type === 'tilelayer').length)

  const layers: Layer[] = []
  for (const layer of listed) layers.push({ ...layer, gids: await unpack(layer, count) })

  const tilesets = await Tilesets.read(file, url)
  const images = await tilesets.loadImages(layers)

  return {
    width: file.width,
    height: file.height,
    tileSize: file.tilewidth,
    wall: findWalls(file, layers, tilesets, budget),
    images,
    layers: layers.filter(layer => layer.visible).map(layer => ({
      name: layer.name ?? '',
      above: isTrue(layer, 'above'),
      sprites: spritesOf(file, layer, tilesets),
    })),
  }
}
