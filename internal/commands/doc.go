// Package commands has the operator's commands, which otpd and a game's program share.
//
// Most stand on the admin API, such as otpd object. Each of those embeds Flags, asks with a Client, and prints with
// Flags.Print: tables for people, or the API's answer with --json. status, drain and partitions need no login on the
// daemon's machine (running.go), and db and upgrade work on the databases themselves.
package commands
