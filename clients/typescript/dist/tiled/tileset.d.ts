import { type Layer, type MapFile, type TileInfo, type TilesetFile } from './format.js';
import type { Area, MapImage } from './types.js';
interface Tileset extends TilesetFile {
    /** Of the file that has the tileset. */
    url: URL;
    byID: Map<number, TileInfo>;
}
/** A tile that the map uses. */
interface Tile {
    set: Tileset;
    info: TileInfo | undefined;
    collides: boolean;
    /** The tile's part of its image. It has the tile's size, even if the image is not loaded. */
    frame: Area;
    /** Missing if the tile is not drawn. */
    image?: MapImage;
}
/** A tile as a layer or an object shows it: flipped, and with the size that it then has. */
export interface Stamp {
    tile: Tile;
    gid: number;
    width: number;
    height: number;
}
/** The highest bits of a tile's number say how it is flipped and rotated. */
export declare const flipped: {
    x: number;
    y: number;
    diagonal: number;
};
export declare class Tilesets {
    private sets;
    /** The longest side of any tile that the map uses, in pixels. */
    longest: number;
    private tiles;
    /** By address and transparent color. */
    private images;
    /** The sets are sorted by their first numbers. */
    private constructor();
    static read(file: MapFile, map: URL): Promise<Tilesets>;
    /** Finds the tiles that the layers use, and loads the images that are needed. Call this before stampOf. */
    loadImages(layers: Layer[]): Promise<MapImage[]>;
    /** Looks up a tile by its number in the map. The number 0 is no tile. */
    stampOf(gid: number): Stamp | undefined;
    private add;
    private image;
}
/** Returns a tile's collision shapes, or else its whole picture, from the picture's top left corner. */
export declare function shapesOfTile({ gid, width, height, tile: { info } }: Stamp): import("./format.js").Pixel[][];
/** Returns which point of its picture is a tile object's position: 0, 0 is top left, and 1, 1 is bottom right. */
export declare function originOf({ objectalignment }: Tileset): {
    x: number;
    y: number;
};
export {};
