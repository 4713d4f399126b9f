// Package games tests that nothing is lost or doubled, however a game combines otpd's features. It generates the game's
// code from a seed, plays it in an otpdtest world, and shrinks a game that fails. README.md says how to run it, and how
// to add a verb.
package games
