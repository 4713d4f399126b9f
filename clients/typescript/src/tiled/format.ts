// Reads a map as Tiled saves it. By itself, Phaser reads neither XML, nor compressed layers, nor external tilesets.
// The server has checked the same files with the package tiled, and finds the same walls.

import { findWalls, isTrue, meansWalls } from './walls'

/** The parts of Tiled's JSON format that the page uses. */
interface MapFile {
  width: number
  height: number
  tilewidth: number
  tileheight: number
  renderorder?: string
  tilesets: TilesetFile[]
  layers: LayerFile[]
}

interface TilesetFile {
  firstgid: number
  source?: string
  name: string
  image: string
  tilewidth: number
  tileheight: number
  tilecount?: number
  margin?: number
  spacing?: number
  objectalignment?: string
  tiles?: TileInfo[]
}

interface TileInfo {
  id: number
  type?: string
  class?: string
  properties?: Property[]
  objectgroup?: { objects?: MapObject[] }
}

interface LayerFile {
  type: string
  name?: string
  visible?: boolean | number
  opacity?: number
  properties?: Property[]
  layers?: LayerFile[]
  objects?: MapObject[]
  draworder?: string
  data?: string | number[]
  compression?: string
}

export interface MapObject extends Partial<Pixel> {
  type?: string
  class?: string
  gid?: number
  width?: number
  height?: number
  rotation?: number
  visible?: boolean | number
  opacity?: number
  ellipse?: boolean
  polygon?: Pixel[]
  polyline?: Pixel[]
  properties?: Property[]
}

export interface Pixel {
  x: number
  y: number
}

export interface Property {
  name: string
  value: unknown
}

export type TiledMap = Awaited<ReturnType<typeof loadMap>>
export type Tileset = Awaited<ReturnType<typeof loadTileset>>
export type Layer = Awaited<ReturnType<typeof loadLayer>>

export async function loadMap(path: string) {
  const url = new URL(path, document.baseURI)
  const file = await read<MapFile>(url)
  const { width, height, tilewidth, tileheight, renderorder = 'right-down' } = file

  const tilesets = await Promise.all(file.tilesets.map(set => loadTileset(set, url)))
  tilesets.sort((a, b) => a.firstgid - b.firstgid)
  const layers = await Promise.all(flatten(file.layers).map(loadLayer))

  // This is the map as Phaser takes it.
  const json = {
    orientation: 'orthogonal', width, height, tilewidth, tileheight, renderorder, tilesets,
    layers: layers.filter(layer => layer.type === 'tilelayer').map(layer => ({ ...layer, x: 0, y: 0, width, height })),
  }
  return { json, layers, wall: findWalls(layers, tilesets, tilewidth, width, height) }
}

async function loadTileset(listed: TilesetFile, map: URL) {
  const { firstgid, source } = listed
  const url = source ? beside(map, source) : map
  const { tiles = [], ...set } = source ? await read<TilesetFile>(url) : listed
  const byID = new Map(tiles.map(tile => [tile.id, tile]))

  // Phaser finds a tileset by its name, which need not be unique in Tiled.
  return { ...set, firstgid, byID, name: `tileset ${firstgid}`, image: beside(url, set.image).href }
}

async function loadLayer(layer: LayerFile, index: number) {
  return {
    type: layer.type,
    name: String(index),
    visible: !!layer.visible,
    opacity: layer.opacity ?? 1,
    above: isTrue(layer, 'above'),
    collides: isTrue(layer, 'collides'),
    draworder: layer.draworder,
    objects: layer.objects ?? [],
    data: await unpack(layer),
  }
}

/** Returns the layers of all groups, with what they inherit. */
function flatten(layers: LayerFile[], group?: LayerFile): LayerFile[] {
  return layers.flatMap(own => {
    const byName = { name: 'collides', value: meansWalls(own.name) }
    const layer = {
      ...own,
      visible: (own.visible ?? true) && (group?.visible ?? true),
      opacity: (own.opacity ?? 1) * (group?.opacity ?? 1),
      properties: [byName, ...own.properties ?? [], ...group?.properties ?? []],
    }
    return layer.type === 'group' ? flatten(layer.layers ?? [], layer) : [layer]
  })
}

async function unpack({ data = [], compression }: LayerFile): Promise<number[]> {
  if (typeof data !== 'string') return data

  let bytes = new Blob([Uint8Array.from(atob(data), letter => letter.charCodeAt(0))]).stream()
  if (compression) {
    bytes = bytes.pipeThrough(new DecompressionStream(compression === 'gzip' ? 'gzip' : 'deflate'))
  }
  return Array.from(new Uint32Array(await new Response(bytes).arrayBuffer()))
}

function beside(url: URL, file: string) {
  return new URL(file.split('/').map(encodeURIComponent).join('/'), url)
}

async function read<T>(url: URL): Promise<T> {
  const response = await fetch(url)
  const text = (await response.text()).trim()
  if (response.ok && text.startsWith('{')) return JSON.parse(text)

  const root = new DOMParser().parseFromString(text, 'text/xml').documentElement
  if (!response.ok || !root.matches('map, tileset')) {
    throw new Error(`${url.pathname} is missing, or is no file of Tiled.`)
  }
  return fromXML(root) as T
}

/** Converts an element of Tiled's XML format into what its JSON format has. */
function fromXML(element: Element): Record<string, unknown> {
  const children = (selector: string) => Array.from(element.children).filter(child => child.matches(selector))
  const json: Record<string, unknown> = {}

  for (const { name, value } of element.attributes) {
    json[name] = name !== 'value' && /^-?[\d.]+(e[-+]?\d+)?$/.test(value) ? Number(value) : value
  }

  for (const { source, width, height } of children('image').map(fromXML)) {
    Object.assign(json, { image: source, imagewidth: width, imageheight: height })
  }
  for (const data of children('data')) {
    json.data = data.getAttribute('encoding') === 'csv' ? data.textContent.split(',').map(Number) : data.textContent
    json.compression = data.getAttribute('compression')
  }
  for (const shape of children('polygon, polyline')) {
    const pairs = shape.getAttribute('points')?.match(/\S+/g) ?? []
    json[shape.tagName] = pairs.map(pair => pair.split(',').map(Number)).map(([x, y]) => ({ x, y }))
  }
  if (element.matches('layer, objectgroup, group')) {
    json.type = element.tagName === 'layer' ? 'tilelayer' : element.tagName
  }

  return {
    ...json,
    ellipse: children('ellipse').length > 0,
    tilesets: children('tileset').map(fromXML),
    tiles: children('tile').map(fromXML),
    layers: children('layer, objectgroup, group').map(fromXML),
    objectgroup: children('objectgroup').map(fromXML)[0],
    objects: children('object').map(fromXML),
    properties: children('properties').flatMap(list => Array.from(list.children, fromXML)),
  }
}
