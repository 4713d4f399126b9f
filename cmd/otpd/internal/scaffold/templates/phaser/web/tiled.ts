// Reads a map as Tiled saves it. By itself, Phaser reads neither XML, nor compressed layers, nor external tilesets.
// The server has checked the same files with the package tiled, and finds the same walls.

/** The parts of Tiled's JSON format that the page uses. */
interface MapFile {
  width: number
  height: number
  tilewidth: number
  tileheight: number
  tilesets: Tileset[]
  layers: Layer[]
}

interface Tileset {
  firstgid: number
  source?: string
  name: string
  image: string
  tilecount: number
  tiles?: { id: number; properties?: Property[]; objectgroup?: { objects?: unknown[] } }[]
}

interface Layer {
  type: string
  visible?: boolean | number
  opacity?: number
  properties?: Property[]
  layers?: Layer[]
  data: string | number[]
  compression?: string
}

interface Property {
  name: string
  value: unknown
}

export type TiledMap = Awaited<ReturnType<typeof loadMap>>

/** The bits of a tile's number without those that flip and rotate it. */
const numberBits = 0x0fffffff

export async function loadMap(path: string) {
  const url = new URL(path, location.href)
  const file = await read<MapFile>(url)
  const { width, height, tilewidth, tileheight } = file

  const tilesets = await Promise.all(file.tilesets.map(set => loadTileset(set, url)))
  const layers = await Promise.all(flatten(file.layers).map(async (layer, i) => ({
    type: 'tilelayer', name: String(i), x: 0, y: 0, width, height,
    visible: !!layer.visible,
    opacity: layer.opacity,
    above: isTrue(layer, 'above'),
    collides: isTrue(layer, 'collides'),
    data: await unpack(layer),
  })))

  const colliding = new Set(tilesets.flatMap(set => set.colliding))
  function wall(x: number, y: number) {
    if (x < 0 || y < 0 || x >= width || y >= height) return true

    return layers.some(layer => {
      const gid = layer.data[y * width + x] & numberBits
      return gid !== 0 && (layer.collides || colliding.has(gid))
    })
  }

  return { wall, json: { orientation: 'orthogonal', width, height, tilewidth, tileheight, tilesets, layers } }
}

async function loadTileset(listed: Tileset, map: URL) {
  const { firstgid, source } = listed
  const url = source ? beside(map, source) : map
  const { tiles = [], ...set } = source ? await read<Tileset>(url) : listed

  const colliding = tiles
    .filter(tile => tile.id < set.tilecount && (isTrue(tile, 'collides') || tile.objectgroup?.objects?.length))
    .map(tile => firstgid + tile.id)

  // Phaser finds a tileset by its name, which need not be unique in Tiled.
  return { ...set, firstgid, colliding, name: `tileset ${firstgid}`, image: beside(url, set.image).href }
}

/** Returns the tile layers of all groups, with what they inherit. */
function flatten(layers: Layer[], group?: Layer): Layer[] {
  return layers.flatMap(own => {
    const layer = {
      ...own,
      visible: (own.visible ?? true) && (group?.visible ?? true),
      opacity: (own.opacity ?? 1) * (group?.opacity ?? 1),
      properties: [...own.properties ?? [], ...group?.properties ?? []],
    }
    return layer.type === 'tilelayer' ? [layer] : flatten(layer.layers ?? [], layer)
  })
}

async function unpack({ data, compression }: Layer): Promise<number[]> {
  if (typeof data !== 'string') return data

  let bytes = new Blob([Uint8Array.from(atob(data), letter => letter.charCodeAt(0))]).stream()
  if (compression) {
    bytes = bytes.pipeThrough(new DecompressionStream(compression === 'gzip' ? 'gzip' : 'deflate'))
  }
  return Array.from(new Uint32Array(await new Response(bytes).arrayBuffer()))
}

function isTrue({ properties = [] }: { properties?: Property[] }, name: string) {
  return properties.some(p => String(p.name).toLowerCase() === name && /^(true|1)$/i.test(String(p.value)))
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
    json[name] = /^[\d.]+$/.test(value) ? Number(value) : value
  }

  for (const { source, width, height } of children('image').map(fromXML)) {
    Object.assign(json, { image: source, imagewidth: width, imageheight: height })
  }
  for (const data of children('data')) {
    json.data = data.getAttribute('encoding') === 'csv' ? data.textContent.split(',').map(Number) : data.textContent
    json.compression = data.getAttribute('compression')
  }

  return {
    ...json,
    type: element.tagName === 'layer' ? 'tilelayer' : element.tagName,
    tilesets: children('tileset').map(fromXML),
    tiles: children('tile').map(fromXML),
    layers: children('layer, group').map(fromXML),
    objectgroup: children('objectgroup').map(fromXML)[0],
    objects: children('object').map(fromXML),
    properties: children('properties').flatMap(list => Array.from(list.children, fromXML)),
  }
}
