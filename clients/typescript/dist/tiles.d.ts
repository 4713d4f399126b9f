/** A position or a movement. A position is valid if both coordinates are between -1e9 and 1e9. */
export interface Point {
    X: number;
    Y: number;
}
/** Reports whether a tile blocks. It is also asked about tiles outside of the game's map. */
export type Walls = (x: number, y: number) => boolean;
/**
 * Returns where a body ends up that is at `from`, and tries to move by `by`. The body is a square that extends `radius`
 * to each side. It stops 0.01 before a wall, and keeps the part of its movement that runs along the wall.
 *
 * A move of more than 256 along an axis is shortened to that, and the radius is brought between 0.01 and 8. The body
 * stays if `from` is not valid, or if `by` or `radius` is NaN or infinite.
 */
export declare function slide(walls: Walls, from: Point, by: Point, radius: number): Point;
/**
 * Follows the straight line between two points. If it is not `clear`, then `end` is where it meets the first wall,
 * moved 0.01 into the last free tile. A line exactly through a corner is blocked by any of the four tiles there.
 *
 * A ray that has entered 4,096 tiles ends as if the next one were a wall. It ends at `from` if that is in a wall, or if
 * either point is not valid.
 */
export declare function ray(walls: Walls, from: Point, to: Point): {
    end: Point;
    clear: boolean;
};
