import type { MapImage } from './types.js';
/** Loads an image, and erases its transparent color, if it has one: rrggbb, with or without a # before it. */
export declare function loadImage(url: URL, transparent: string): Promise<MapImage>;
