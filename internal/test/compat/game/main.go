// Command game is a small game as its author wrote it for the first release: see package compat. It uses what games
// use, and compiles there as it does here. When a change breaks it, mend the change and not the game.
//
//	game ai JOIN-URL              runs the world
//	game role JOIN-URL            runs the world, and leaves its objects to the next such process
//	game player ADDR PIN NAME     plays, and tells what happens
//	game rows JOIN-URL            prints what the database has
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "game:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string) error {
	switch {
	case len(args) == 2 && args[0] == "ai":
		return serve(ctx, args[1], "")
	case len(args) == 2 && args[0] == "role":
		return serve(ctx, args[1], "street")
	case len(args) == 2 && args[0] == "rows":
		return rows(ctx, args[1])
	case len(args) == 4 && args[0] == "player":
		return play(ctx, args[1], args[2], args[3])
	}
	return errors.New("usage: game ai|role JOIN-URL | game player ADDR PIN NAME | game rows JOIN-URL")
}
