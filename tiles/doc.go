// Package tiles moves bodies, casts rays and finds paths in a world of square tiles.
//
// A game describes its world by one function, [Walls], which may look at a map and at objects such as doors. The
// package keeps no state, so it is safe in a handler that runs again, and on several goroutines if that function is.
//
// Lengths are in tiles. The tile (2, 3) covers X from 2 up to 3, and Y from 3 up to 4. Coordinates may be negative, and
// the world may be unbounded. A point is valid if both of its coordinates are between -1e9 and 1e9.
//
// [Walls.Slide] and [Walls.Ray] have twins in the clients for TypeScript, C# and Godot. They return the same numbers
// to the last bit, so a client can predict a step.
package tiles
