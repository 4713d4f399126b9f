package main

import (
	"fmt"
	"io"
	"strings"

	"github.com/otpd/otpd/cmd/otpd/internal/scaffold"
	"github.com/otpd/otpd/internal/daemon"
)

// newCmd is `otpd new`.
type newCmd struct {
	Name     string `arg:"" help:"The game's folder, such as mygame, or a module path, such as github.com/ann/mygame."`
	Template string `short:"t" default:"world" help:"The game to start from."`
	Otpd     string `placeholder:"DIR" help:"Build the game with the checkout of otpd in this folder. Default: the source of this program."`
}

// Help lists the templates.
func (newCmd) Help() string { return "Templates:\n\n" + scaffold.List() }

// Run writes the game.
func (c newCmd) Run(out io.Writer, notices noticeWriter) error {
	ctx := daemon.UntilSignal()
	dir, err := scaffold.New(ctx, scaffold.Config{Name: c.Name, Template: c.Template, Checkout: c.Otpd, Progress: notices})
	if err != nil {
		return fmt.Errorf("new: %w", err)
	}
	var use string
	if work := scaffold.ForeignWorkspace(ctx, dir); work != "" {
		use = "    go work use .\n"
		fmt.Fprintf(notices, "The game is below %s, and Go builds it only if that file lists it, or with GOWORK=off.\n", work)
	}
	if strings.ContainsAny(dir, " &()';") {
		dir = `"` + dir + `"`
	}
	cd := "    cd " + dir + "\n"
	if dir == "." {
		dir, cd = "a game in this folder", ""
	}
	_, err = fmt.Fprintf(out, "Created %s from the template %s. To play it:\n\n%s%s    otpd dev\n", dir, c.Template, cd, use)
	return err
}
