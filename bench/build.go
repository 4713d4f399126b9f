//go:build linux

package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"

	"github.com/otpd/otpd/bench/world"
)

const templateDir = "cmd/otpd/internal/scaffold/templates/world"

// build builds and installs the programs that the rows need. An earlier commit gets a directory of its own, and today's bench/game.
func (l *lab) build(ctx context.Context, rows []row) (err error) {
	done := map[string]bool{}
	run := func(dir string, args ...string) {
		if key := fmt.Sprint(dir, args); err == nil && !done[key] {
			cmd := exec.CommandContext(ctx, args[0], args[1:]...)
			cmd.Dir, done[key] = dir, true
			if out, failed := cmd.CombinedOutput(); failed != nil {
				err = fmt.Errorf("in the root of a checkout: %v: %w\n%s", args, failed, out)
			}
		}
	}
	for i := 0; i < len(rows); i++ {
		r := rows[i]
		if r.system.bare {
			rows = append(slices.Clip(rows), r.on(otpd, 0)) // for its schema
		}
		src, tags, out := ".", "-tags=", l.path(r.commit, r.program())
		if r.commit != "" {
			src, tags = l.path(r.commit, "src"), "-tags=released"
			run(".", "sh", "-c", `rm -rf "$2" && mkdir -p "$2" && git archive -o "$2.tar" "$1" && tar -xf "$2.tar" -C "$2" && `+
				`rm -rf "$2"/bench/* && cp -r bench/game bench/world "$2/bench"`, "sh", r.commit, src)
		}
		switch r.program() {
		case "colyseus":
			run("bench/colyseus", "cp", "package.json", "server.mjs", out)
			run(out, "npm", "install", "--no-audit", "--no-fund", "--ignore-scripts", "--prefer-offline")
		case "template":
			err = cmp.Or(err, enlargeTemplate(src, l.path(r.commit)))
			run(src, "go", "build", "-overlay", l.path(r.commit, "overlay.json"), "-o", out, "./"+templateDir)
		default:
			run(src, "go", "build", tags, "-o", out, "./bench/"+r.program())
		}
		if r.system.apart || r.system.standby {
			run(src, "go", "build", "-o", l.path(r.commit, "otpd"), "./cmd/otpd")
		}
	}
	return err
}

// spreadOut is added to the template, in which everybody starts in the middle. It places avatars as world.Spot does.
const spreadOut = `package main

import "math"

var avatars float64

func (a *AvatarAI) OnGenerate() {
	r := math.Sqrt(avatars * %d / math.Pi)
	sin, cos := math.Sincos(avatars * math.Pi * (3 - math.Sqrt(5)))
	a.Body.X, a.Body.Y, avatars = float32(r*cos), float32(r*sin), avatars+1
}
`

// enlargeTemplate writes an overlay for go build into dir. It gives the game of otpd new a larger map, and lets many guests in from one address.
func enlargeTemplate(src, dir string) error {
	src, err := filepath.Abs(filepath.Join(src, templateDir))
	overlay := map[string]string{}
	write := func(name string, text []byte) {
		overlay[filepath.Join(src, name)] = filepath.Join(dir, name+".txt")
		err = errors.Join(err, os.WriteFile(filepath.Join(dir, name+".txt"), text, 0o644))
	}
	for name, changes := range map[string]map[string]string{
		"game.go": {`edge += \d+`: "edge = 250", `coins += \d+`: "coins = 1000", `Cols: \d+, Rows: \d+`: "Cols: 33, Rows: 33"},
		"main.go": {`Guests: true`: "Guests: true, AddressBurst: -1"},
	} {
		text, _ := os.ReadFile(filepath.Join(src, name))
		for from, to := range changes {
			old := regexp.MustCompile(from)
			if !old.Match(text) {
				return fmt.Errorf("%s has no %q: adapt bench/build.go to the template", filepath.Join(src, name), from)
			}
			text = old.ReplaceAllLiteral(text, []byte(to))
		}
		write(name, text)
	}
	write("spread.go", fmt.Appendf(nil, spreadOut, world.TemplateArea))
	text, _ := json.Marshal(map[string]any{"Replace": overlay})
	return errors.Join(err, os.WriteFile(filepath.Join(dir, "overlay.json"), text, 0o644))
}
