package main

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/alecthomas/kong"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/commands"
	"github.com/otpd/otpd/internal/daemon"
)

func topCommands(t *testing.T) []*kong.Node {
	parser, err := kong.New(new(cli), daemon.CommandLine()...)
	require.NoError(t, err)
	return slices.DeleteFunc(parser.Model.Children, func(n *kong.Node) bool { return n.Hidden })
}

func TestEachCommandHasAHeading(t *testing.T) {
	for _, command := range topCommands(t) {
		listed := slices.ContainsFunc(headings, func(h heading) bool {
			return slices.Contains(h.commands, command.Name)
		})
		assert.True(t, listed, "add %s to the headings in help.go", command.Name)
		assert.LessOrEqual(t, len(command.Help), 64, "the help of %s does not fit into a line", command.Name)
	}
}

// placeholders has the flags that mean the same in all commands for operators.
var placeholders = map[string]string{
	"player": "PLAYER", "by": "OPERATOR", "zone": "PARENT[/ZONE]", "where": "FIELD=VALUE",
	"since": "TIME", "until": "TIME", "at": "TIME", "for": "DURATION",
}

// synonyms has names that no flag should have, each with the one to use instead.
var synonyms = map[string]string{
	"account": "player", "session": "player", "who": "player", "user": "player", "count": "limit", "max": "limit",
	"confirm": "yes", "preview": "dry-run", "duration": "for", "cursor": "after", "before": "after",
}

// localCommands work only on the daemon's machine.
var localCommands = []string{"accept", "console", "backup", "restore", "upgrade"}

func TestTheSameThingHasTheSameFlag(t *testing.T) {
	for _, top := range topCommands(t) {
		if !commands.ReadsConfig(top.Name) || top.Name == "partitions" {
			continue
		}
		commands := top.Leaves(true)
		if top.Leaf() {
			commands = []*kong.Node{top}
		}

		for _, command := range commands {
			var names []string
			for _, flag := range slices.Concat(command.AllFlags(true)...) {
				names = append(names, flag.Name)
				checkFlag(t, command.Path()+" --"+flag.Name, flag)
			}

			assert.Subset(t, names, []string{"data", "config"}, command.Path())
			if !slices.Contains(localCommands, top.Name) {
				assert.Subset(t, names, []string{"url", "operator", "pin"}, command.Path())
			}
		}
	}
}

func checkFlag(t *testing.T, where string, flag *kong.Flag) {
	if better, ok := synonyms[flag.Name]; ok {
		assert.Contains(t, flag.Aliases, better, "%s: call it --%s", where, better)
	}
	want, common := placeholders[flag.Name]
	if common || flag.PlaceHolder == "PLAYER" || flag.PlaceHolder == "TIME" {
		assert.Equal(t, want, flag.PlaceHolder, where)
	}

	for setting := range reflect.TypeFor[daemon.Config]().Fields() {
		if setting.Tag.Get("yaml") == strings.ReplaceAll(flag.Name, "-", "_") {
			assert.Equal(t, []string{setting.Tag.Get("env")}, flag.Envs,
				"%s: the configuration file would set it, so it has to be that setting", where)
		}
	}
}
