// Package devlink lets a game's WrapPage work under otpd dev, where the game and the page's files are in two processes.
//
// Each process listens on loopback. A request for the page goes from otpd dev to the game's handler, and from there
// back to otpd dev, which reads the disk or asks Vite. Routes could not carry it, because their answers are buffered
// and limited in size.
//
// [Host] is the end in otpd dev, and [ServePage] the one in the game. They leave their addresses in a folder that a
// variable names. Unlike a flag, a variable is harmless to a game that does not know it.
package devlink
