import { type Layer, type MapFile } from './format.js';
import { type Stamp, type Tilesets } from './tileset.js';
/** Limits the work on a damaged map. It never counts more than tiles/tiled does, so it allows what that allows. */
export declare class Budget {
    private steps;
    spend(steps: number): void;
    spendOnTiles(count: number): void;
    spendOnShapesOf({ tile }: Stamp): void;
}
/** Returns a function that reports whether a tile is a wall. Everything outside of the map is one. */
export declare function findWalls(file: MapFile, layers: Layer[], tilesets: Tilesets, budget: Budget): (x: number, y: number) => boolean;
