// Package walls runs the code of docs/games/walls.md. It has only tests.
package walls
