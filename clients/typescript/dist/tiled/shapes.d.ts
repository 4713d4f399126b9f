import type { MapObject, Pixel } from './format.js';
/** The corners of a polygon, or the two ends of a line. */
export type Shape = Pixel[];
export declare function rectangle(x: number, y: number, width: number, height: number): Shape;
export declare function moved(shapes: Shape[], move: (p: Pixel) => Pixel): Pixel[][];
/** Applies an object's rotation and position to one of its points. */
export declare function place(object: MapObject, p: Pixel): Pixel;
/** Returns the outline of an object that is no tile. A point has none. */
export declare function shapesOf(object: MapObject): Shape[];
/**
 * Yields the index of each tile of a map that a shape reaches into. A tile has side pixels. spend is told of the work
 * before it is done.
 */
export declare function tilesUnder(shapes: Shape[], side: number, columns: number, rows: number, spend: (n: number) => void): Generator<number, void, unknown>;
