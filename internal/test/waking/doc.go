// Package waking tests the rules of docs/games/sleeping.md, with small games in otpdtest worlds: who wakes a zone, who
// waits, and that a world comes to rest.
package waking
