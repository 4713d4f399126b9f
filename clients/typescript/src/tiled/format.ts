// Reads the files of Tiled, as internal/tiledmap/format.go does. The types have the parts of its JSON format that are used.

export interface MapFile {
  orientation: string
  infinite?: boolean | number
  width: number
  height: number
  tilewidth: number
  tileheight: number
  renderorder?: string
  tilesets?: TilesetFile[]
  layers?: LayerFile[]
}

/** The image of a tileset, or of a tile in a collection, with the size that it had when the tileset was saved. */
interface ImageFile {
  image?: string
  imagewidth?: number
  imageheight?: number
}

export interface TilesetFile extends ImageFile {
  firstgid: number
  source?: string
  transparentcolor?: string
  tilewidth: number
  tileheight: number
  margin?: number
  spacing?: number
  objectalignment?: string
  tiles?: TileInfo[]
}

export interface TileInfo extends ImageFile {
  id: number
  /** Since Tiled 1.9, a tile of a collection may be only this part of its image. */
  x?: number
  y?: number
  width?: number
  height?: number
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
  text?: object
  polygon?: Pixel[]
  polyline?: Pixel[]
  properties?: Property[]
}

export interface Pixel {
  x: number
  y: number
}

interface Property {
  name: string
  value: unknown
}

/** A layer that is no group, with what it inherits, and with its tiles row by row. */
export interface Layer extends LayerFile {
  gids: Uint32Array
}

const maxSide = 1024

/** Returns the properties with a name, in any case. */
export function named({ properties }: { properties?: Property[] }, name: string) {
  return properties?.filter(property => String(property.name).toLowerCase() === name) ?? []
}

/** Also accepts a string or a number where a bool was meant. */
export function isTrue(owner: { properties?: Property[] }, name: string) {
  return named(owner, name).some(({ value }) => /^(true|1)$/i.test(String(value)))
}

/** Reports whether the name of a layer, or the class of an object, stands for the property collides. */
export function meansWalls(name = '') {
  return /^collisions?$/i.test(name)
}

export async function readMap(url: URL) {
  const file = await read<MapFile>(url)
  const { width, height, tilewidth, tileheight } = file

  if (file.orientation !== 'orthogonal' || !(tilewidth >= 1) || tilewidth !== tileheight) {
    throw new Error('it must be orthogonal, with square tiles.')
  }
  if (file.infinite || ![width, height].every(side => Number.isInteger(side) && side >= 1 && side <= maxSide)) {
    throw new Error(`it must be finite, with 1 to ${maxSide} columns and rows.`)
  }
  return file
}

/** Returns the layers of all groups, with what they inherit. */
export function flatten(layers: LayerFile[], group: Partial<LayerFile> = {}): LayerFile[] {
  return layers.flatMap(own => {
    const inherited = (name: string) => isTrue(own, name) || isTrue(group, name)
    const layer = {
      ...own,
      visible: (own.visible ?? true) && (group.visible ?? true),
      opacity: (own.opacity ?? 1) * (group.opacity ?? 1),
      properties: [
        { name: 'collides', value: inherited('collides') || meansWalls(own.name) },
        { name: 'above', value: inherited('above') },
      ],
    }

    if (layer.type === 'group') return flatten(layer.layers ?? [], layer)
    return layer.type === 'tilelayer' || layer.type === 'objectgroup' ? [layer] : []
  })
}

/** Returns the tiles of a layer, with their flags. A layer of tiles must have count of them. */
export async function unpack({ type, name = '', data = [], compression }: LayerFile, count: number) {
  if (type !== 'tilelayer') return new Uint32Array()
  if (typeof data === 'string' && compression && compression !== 'gzip' && compression !== 'zlib') {
    throw new Error(`the layer "${name}" has the compression ${compression}. Use CSV or zlib.`)
  }

  const gids = typeof data === 'string' ? await decode(data, compression, count).catch(() => []) : data
  if (gids.length !== count) throw new Error(`the layer "${name}" does not have the map's ${count} tiles.`)
  return Uint32Array.from(gids)
}

/** Decodes up to count tiles, and fails as soon as there are more. */
async function decode(base64: string, compression: string | undefined, count: number) {
  let stream = new Blob([Uint8Array.from(atob(base64), letter => letter.charCodeAt(0))]).stream()
  if (compression) {
    stream = stream.pipeThrough(new DecompressionStream(compression === 'gzip' ? 'gzip' : 'deflate'))
  }

  const bytes = new Uint8Array(4 * count)
  let length = 0
  await stream.pipeTo(new WritableStream({
    write(chunk: Uint8Array) {
      bytes.set(chunk, length) // throws if the chunk does not fit, which ends the stream
      length += chunk.length
    },
  }))
  return new Uint32Array(bytes.buffer, 0, Math.floor(length / 4))
}

/** Returns the address of a file that the file at url refers to. */
export function beside(url: URL, file: string) {
  return new URL(file.split(/[/\\]+/).map(encodeURIComponent).join('/'), url)
}

/** Reads a map or a tileset, in XML or JSON. */
export async function read<T>(url: URL): Promise<T> {
  const response = await fetch(url)
  const text = (await response.text()).trim()
  if (response.ok && text.startsWith('{')) return JSON.parse(text)

  // A server may answer with a page of its own, and a parser returns what it has read before an error.
  const root = new DOMParser().parseFromString(text, 'text/xml').documentElement
  if (!response.ok || !root.matches('map, tileset') || root.querySelector('parsererror')) {
    throw new Error(`${url.pathname} is missing, or is no file of Tiled.`)
  }
  return fromXML(root) as T
}

/** The attributes that stay strings, even if they look like numbers. */
const textual = new Set(['name', 'value', 'source', 'trans', 'type', 'class'])

function attribute(name: string, value: string) {
  if (textual.has(name)) return value
  if (/^(true|false)$/i.test(value)) return value.toLowerCase() === 'true'
  return Number.isNaN(Number(value)) ? value : Number(value)
}

/** Converts an element of Tiled's XML format into what its JSON format has. */
function fromXML(element: Element): Record<string, unknown> {
  const all = Array.from(element.children)
  const children = (...tags: string[]) => all.filter(child => tags.includes(child.tagName))
  const json: Record<string, unknown> = {}

  for (const { name, value } of element.attributes) json[name] = attribute(name, value)

  for (const { source, width, height, trans } of children('image').map(fromXML)) {
    Object.assign(json, { image: source, imagewidth: width, imageheight: height, transparentcolor: trans })
  }
  for (const data of children('data')) {
    json.data = data.getAttribute('encoding') === 'csv' ? data.textContent.split(',').map(Number) : data.textContent
    json.compression = data.getAttribute('compression')
  }
  for (const shape of children('polygon', 'polyline')) {
    const pairs = shape.getAttribute('points')?.match(/\S+/g) ?? []
    json[shape.tagName] = pairs.map(pair => pair.split(',').map(Number)).map(([x, y]) => ({ x, y }))
  }
  if (element.matches('layer, objectgroup, group')) {
    json.type = element.tagName === 'layer' ? 'tilelayer' : element.tagName
  }

  return {
    ...json,
    ellipse: children('ellipse').length > 0,
    text: children('text')[0] && {},
    tilesets: children('tileset').map(fromXML),
    tiles: children('tile').map(fromXML),
    layers: children('layer', 'objectgroup', 'group').map(fromXML),
    objectgroup: element.tagName === 'tile' ? children('objectgroup').map(fromXML)[0] : undefined,
    objects: children('object').map(fromXML),
    properties: children('properties').flatMap(list => Array.from(list.children, fromXML)),
  }
}
