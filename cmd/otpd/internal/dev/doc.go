// Package dev is otpd dev: it runs a daemon, the game in the current folder and its page, and replaces the game whenever a file is saved.
//
// The daemon is in this process, and the game is a child process that joins it. The game has a role, so its objects and its players stay
// while one build replaces another. One goroutine, session.loop, makes all decisions. The watcher, the compiler, the game and the daemon
// report to it on channels.
package dev
