/** A map of Tiled. Its top left corner is at 0, 0. */
export interface TiledMap {
  /** The number of columns. */
  readonly width: number
  /** The number of rows. */
  readonly height: number
  /** The side of a tile, in pixels. */
  readonly tileSize: number
  /**
   * Reports whether the tile in a column and a row is a wall. Everything outside of the map is one. Pass this function
   * to `slide` and `ray` of `@otpd/client/tiles`.
   */
  readonly wall: (x: number, y: number) => boolean
  /** The visible layers of all groups, from the bottom to the top. */
  readonly layers: readonly MapLayer[]
  /** The images that the sprites are cut from, for an engine that needs a texture of each. */
  readonly images: readonly MapImage[]
}

/** An image that has loaded. One with a transparent color is a canvas, in which that color is erased. */
export type MapImage = HTMLImageElement | HTMLCanvasElement

/** A layer of tiles or objects. */
export interface MapLayer {
  readonly name: string
  /** Whether the layer or its group has the bool property `above`, which asks to draw it over the players. */
  readonly above: boolean
  /**
   * Returns the layer's tiles or tile objects, in the order in which to draw them. With a `view`, it returns those
   * that reach into that area, and perhaps some next to it.
   */
  sprites(view?: Area): Sprite[]
}

/** A rectangle in pixels, from its top left corner. */
export interface Area {
  readonly x: number
  readonly y: number
  readonly width: number
  readonly height: number
}

/** A tile as it is drawn: scale its frame to its size, flip it, turn it around its middle, and put that at x, y. */
export interface Sprite {
  readonly image: MapImage
  /** The part of the image. */
  readonly frame: Area
  /** Where the middle is on the map, in pixels. */
  readonly x: number
  readonly y: number
  /** The size in pixels, before the sprite is turned. */
  readonly width: number
  readonly height: number
  readonly flipX: boolean
  readonly flipY: boolean
  /** Clockwise, in radians. */
  readonly rotation: number
  /** From 0 to 1, with that of the layer and its groups. */
  readonly opacity: number
}
