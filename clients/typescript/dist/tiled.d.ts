import type { TiledMap } from './tiled/types.js';
export type { Area, MapImage, MapLayer, Sprite, TiledMap } from './tiled/types.js';
/**
 * Loads a map in XML or JSON, with its tilesets and the images that it uses. A relative address starts at the page.
 * It needs a browser.
 *
 * Load the same map with `tiled.Load` on your server: that checks it more thoroughly, and says what to change.
 */
export declare function loadMap(address: string | URL): Promise<TiledMap>;
