import type { Layer, MapFile } from './format.js';
import { type Tilesets } from './tileset.js';
import type { Area, Sprite } from './types.js';
/** Returns the function sprites of a layer. */
export declare function spritesOf(file: MapFile, layer: Layer, tilesets: Tilesets): (view?: Area) => Sprite[];
