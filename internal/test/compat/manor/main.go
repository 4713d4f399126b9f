// Command manor is a game with a ledger, linked logins, jobs and a map that can be pruned, as its author wrote it for
// the release 40c8325f: see package compat. When a change breaks it, fix the change and not the game.
//
//	manor play ADDR PIN STEP...    is one session of a player: see player.step
//	manor FLAGS                    is server.Main
package main

import (
	"fmt"
	"os"

	"github.com/otpd/otpd/server"
)

func main() {
	if len(os.Args) > 4 && os.Args[1] == "play" {
		if err := play(os.Args[2], os.Args[3], os.Args[4:]); err != nil {
			fmt.Fprintln(os.Stderr, "manor:", err)
			os.Exit(1)
		}
		return
	}

	g := &game{}
	server.Main(server.Game{Name: "manor", Classes: g.classes, Start: g.start, Restore: g.restore})
}
