package main

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/alecthomas/kong"
)

// heading is a part of otpd --help.
type heading struct {
	title    string
	commands []string
}

// headings has every top-level command that is not hidden.
var headings = []heading{
	{"Making a game", []string{"new", "dev", "gen", "schema", "repl", "bots"}},
	{"Running servers", []string{
		"run", "config", "config check", "status", "maintenance", "drain", "partitions", "migrate", "upgrade", "db",
		"backup", "restore", "accept",
	}},
	{"Looking after players", []string{"sessions", "account", "say", "kick", "why", "top"}},
	{"Looking after the world", []string{
		"object", "map", "zones", "messages", "table", "scores", "ledger", "history", "undo", "sums",
		"trace", "costs", "ais",
	}},
	{"Operators", []string{"console", "operator", "audit"}},
	{"Trying otpd itself", []string{"demo", "bench", "conform", "replay"}},
	{"Other", []string{"completion", "version"}},
}

const helpFooter = `
Run "otpd COMMAND --help" for the subcommands and flags of a command, and
"otpd --help --all" for all subcommands.

A DURATION is 90s, 1h30m or 7d. A TIME is 20:14, 2026-12-25, "2026-12-25 20:14",
RFC 3339, or a duration from now.
`

// printHelp prints the top-level commands under their headings, or the help of one command.
func printHelp(options kong.HelpOptions, k *kong.Context) error {
	if k.Selected() != nil {
		return kong.DefaultHelpPrinter(options, k)
	}

	var help strings.Builder
	fmt.Fprintf(&help, "Usage: otpd <command>\n\n%s\n", k.Model.Help)
	for _, h := range headings {
		fmt.Fprintf(&help, "\n%s:\n", h.title)
		for _, name := range h.commands {
			if command := commandAt(k.Model.Node, name); command != nil {
				fmt.Fprintf(&help, "  %-12s  %s\n", name, command.Help)
			}
		}
	}

	_, err := io.WriteString(k.Stdout, help.String()+helpFooter)
	return err
}

// commandAt returns the command that some words name, or nil.
func commandAt(node *kong.Node, words string) *kong.Node {
	for word := range strings.FieldsSeq(words) {
		i := slices.IndexFunc(node.Children, func(child *kong.Node) bool { return child.Name == word })
		if i < 0 {
			return nil
		}
		node = node.Children[i]
	}
	return node
}

// asksForAll reports whether a command line asks for the list of all subcommands.
func asksForAll(args []string) bool {
	return len(args) == 2 && slices.Contains(args, "--all") &&
		(slices.Contains(args, "--help") || slices.Contains(args, "-h"))
}
