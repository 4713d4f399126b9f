export interface MapFile {
    orientation: string;
    infinite?: boolean | number;
    width: number;
    height: number;
    tilewidth: number;
    tileheight: number;
    renderorder?: string;
    tilesets?: TilesetFile[];
    layers?: LayerFile[];
}
/** The image of a tileset, or of a tile in a collection, with the size that it had when the tileset was saved. */
interface ImageFile {
    image?: string;
    imagewidth?: number;
    imageheight?: number;
}
export interface TilesetFile extends ImageFile {
    firstgid: number;
    source?: string;
    transparentcolor?: string;
    tilewidth: number;
    tileheight: number;
    margin?: number;
    spacing?: number;
    objectalignment?: string;
    tiles?: TileInfo[];
}
export interface TileInfo extends ImageFile {
    id: number;
    /** Since Tiled 1.9, a tile of a collection may be only this part of its image. */
    x?: number;
    y?: number;
    width?: number;
    height?: number;
    type?: string;
    class?: string;
    properties?: Property[];
    objectgroup?: {
        objects?: MapObject[];
    };
}
interface LayerFile {
    type: string;
    name?: string;
    visible?: boolean | number;
    opacity?: number;
    properties?: Property[];
    layers?: LayerFile[];
    objects?: MapObject[];
    draworder?: string;
    data?: string | number[];
    compression?: string;
}
export interface MapObject extends Partial<Pixel> {
    type?: string;
    class?: string;
    gid?: number;
    width?: number;
    height?: number;
    rotation?: number;
    visible?: boolean | number;
    opacity?: number;
    ellipse?: boolean;
    text?: object;
    polygon?: Pixel[];
    polyline?: Pixel[];
    properties?: Property[];
}
export interface Pixel {
    x: number;
    y: number;
}
interface Property {
    name: string;
    value: unknown;
}
/** A layer that is no group, with what it inherits, and with its tiles row by row. */
export interface Layer extends LayerFile {
    gids: Uint32Array;
}
/** Returns the properties with a name, in any case. */
export declare function named({ properties }: {
    properties?: Property[];
}, name: string): Property[];
/** Also accepts a string or a number where a bool was meant. */
export declare function isTrue(owner: {
    properties?: Property[];
}, name: string): boolean;
/** Reports whether the name of a layer, or the class of an object, stands for the property collides. */
export declare function meansWalls(name?: string): boolean;
export declare function readMap(url: URL): Promise<MapFile>;
/** Returns the layers of all groups, with what they inherit. */
export declare function flatten(layers: LayerFile[], group?: Partial<LayerFile>): LayerFile[];
/** Returns the tiles of a layer, with their flags. A layer of tiles must have count of them. */
export declare function unpack({ type, name, data, compression }: LayerFile, count: number): Promise<Uint32Array<ArrayBuffer>>;
/** Returns the address of a file that the file at url refers to. */
export declare function beside(url: URL, file: string): URL;
/** Reads a map or a tileset, in XML or JSON. */
export declare function read<T>(url: URL): Promise<T>;
export {};
