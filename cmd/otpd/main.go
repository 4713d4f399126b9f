// Command otpd is the daemon and its tools in one binary: `otpd demo` shows a living world, `otpd run` serves one,
// `otpd replay` repeats a recorded run, `otpd bench` measures.
package main

import (
	"fmt"
	"io"
	"os"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/otpd/otpd/internal/commands"
	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/daemon/collector"
	"github.com/otpd/otpd/internal/daemon/logging"
	"github.com/otpd/otpd/internal/daemon/printable"
	"github.com/otpd/otpd/internal/sys/version"
)

// cli is the command line. Most commands are in the file with their name. For the others, search for the type: replay
// is in run.go, and several small ones are in tools.go.
type cli struct {
	New    newCmd    `cmd:"" help:"Create a game from a template."`
	Dev    devCmd    `cmd:"" help:"Run the game in this folder, and reload it at each save."`
	Run    runCmd    `cmd:"" help:"Start the daemon with all server roles."`
	Demo   demoCmd   `cmd:"" help:"Run a demo world with an AI and bots, in one process."`
	DemoAI demoAICmd `cmd:"" name:"demo-ai" hidden:"" help:"The demo's AI as a process of its own; for demo --split."`
	commands.Commands
	Config commands.ConfigCmd `cmd:"" help:"Print, show or check the configuration."`

	Repl       replCmd       `cmd:"" help:"Play by typed commands or a script, as a player or as an AI."`
	Bots       botsCmd       `cmd:"" help:"Run a script as many players."`
	Completion completionCmd `cmd:"" help:"Print the script for shell completion: bash, zsh or fish."`
	Complete   completeCmd   `cmd:"" hidden:"" help:"List the words that can follow; for the scripts of completion."`
	Replay     replayCmd     `cmd:"" help:"Replay recorded inputs and show the messages."`
	Bench      benchCmd      `cmd:"" help:"Measure parts of the daemon, or a database."`
	Conform    conformCmd    `cmd:"" help:"Test a client library with the conformance suite."`
	Gen        genCmd        `cmd:"" help:"Write the types and the client library for this game."`
	Schema     schemaCmd     `cmd:"" help:"Print, compare and convert schemas and .dc files."`
	Migrate    migrateCmd    `cmd:"" help:"Migrate a database to a game's schema."`
	Version    versionCmd    `cmd:"" help:"Print the version."`

	parsed daemon.Parsed
}

func main() { os.Exit(execute(os.Args[1:])) }

// execute runs one command line and returns the exit status: 0, 1 for a failure, 2 for a wrong command line or configuration.
func execute(args []string) int {
	defer logging.Flush(os.Stderr, "")
	args = habits(args)
	c, k, err := parse(args)
	if err != nil {
		printError(err)
		return 2
	}
	defer collector.Start()()
	if err := k.Run(c.parsed.Sources, c.parsed); err != nil {
		printError(err)
		return exitStatus(err)
	}
	return 0
}

// printError prints the error that ends a command. It may quote what players have stored.
func printError(err error) { logging.Flush(os.Stderr, "otpd: "+printable.Lines(err.Error())+"\n") }

// parse parses a command line, with the configuration file of its command.
func parse(args []string) (*cli, *kong.Context, error) {
	c := new(cli)
	options := []kong.Option{
		kong.Name("otpd"),
		kong.Description("A distributed-object state server for online worlds."),
		kong.UsageOnError(),
		kong.ConfigureHelp(kong.HelpOptions{Compact: true}),
		kong.BindTo(os.Stdout, (*io.Writer)(nil)),
		kong.BindTo(os.Stderr, (*noticeWriter)(nil)),
	}
	if asksForAll(args) {
		args = []string{"--help"}
	} else {
		options = append(options, kong.Help(printHelp))
	}
	parsed, err := daemon.Parse(c, args, readsConfig(args), options...)
	c.Run.ConfigFile, c.parsed = parsed.File, parsed
	return c, parsed.Context, commands.ExplainDash(err)
}

// readsConfig reports whether the command of a command line reads the configuration file.
func readsConfig(args []string) bool {
	if len(args) > 0 && (args[0] == "repl" || args[0] == "bots") { // they may be meant for another machine's server
		return slices.ContainsFunc(args, func(arg string) bool {
			return strings.HasPrefix(arg, "-c") || strings.HasPrefix(arg, "--config")
		})
	}
	return len(args) > 0 && (args[0] == "run" || commands.ReadsConfig(args[0]) ||
		args[0] == "config" && (slices.Contains(args, "check") || slices.Contains(args, "show")))
}

// noticeWriter is where a command says what is not a part of its result.
type noticeWriter interface{ io.Writer }

// habits are words that people know from other programs: `help COMMAND`, and --version as a flag.
func habits(args []string) []string {
	switch {
	case len(args) == 1 && args[0] == "--version":
		return []string{"version"}
	case len(args) > 0 && args[0] == "help":
		return append(slices.Clone(args[1:]), "--help")
	}
	return args
}

type versionCmd struct{}

// Run prints the number of the release, the commit and the Go version.
func (versionCmd) Run() error {
	build, _ := debug.ReadBuildInfo()
	fmt.Println("otpd", version.Describe(build), runtime.Version())
	return nil
}

// completionCmd is `otpd completion`.
type completionCmd struct {
	Shell string `arg:"" enum:"bash,zsh,fish" help:"For bash and zsh: source <(otpd completion SHELL). For fish: otpd completion fish | source"`
}

// The scripts ask the program itself, so they never get out of date. Where it has no word, the shell offers files.
var completionScripts = map[string]string{
	"bash": `_otpd() {
	COMPREPLY=($(compgen -W "$("$1" complete -- "${COMP_WORDS[@]:1:COMP_CWORD}")" -- "$2"))
}
complete -o default -F _otpd otpd
`,
	"zsh": `_otpd() {
	local -a choices=(${(f)"$($words[1] complete -- "${(@)words[2,CURRENT]}")"})
	compadd -a choices || _files
}
compdef _otpd otpd
`,
	"fish": `complete -c otpd -a '(otpd complete -- (commandline -opc)[2..-1] (commandline -ct | string collect --allow-empty))'
`,
}

// Run prints the script.
func (c *completionCmd) Run(out io.Writer) error {
	_, err := io.WriteString(out, completionScripts[c.Shell])
	return err
}

// completeCmd is `otpd complete`.
type completeCmd struct {
	Words []string `arg:"" optional:"" help:"The command line without the program, up to the word that is being typed."`
}

// Run prints the words that begin like the last one, one on each line.
func (c *completeCmd) Run(k *kong.Context, out io.Writer) error {
	if len(c.Words) == 0 {
		return nil
	}
	node, typed := k.Model.Node, c.Words[len(c.Words)-1]
	var valueOf *kong.Flag // the flag whose value is being typed
	for _, word := range c.Words[:len(c.Words)-1] {
		if word == "=" { // bash makes it a word of its own
			continue
		}
		valueOf = nil
		if i := slices.IndexFunc(node.Flags, func(f *kong.Flag) bool { return word == "--"+f.Name && !f.IsBool() }); i >= 0 {
			valueOf = node.Flags[i]
		} else if i := slices.IndexFunc(node.Children, func(n *kong.Node) bool { return n.Name == word }); i >= 0 {
			node = node.Children[i]
		}
	}
	for _, word := range wordsAt(node, valueOf, strings.HasPrefix(typed, "-")) {
		if word != "" && strings.HasPrefix(word, typed) {
			fmt.Fprintln(out, word)
		}
	}
	return nil
}

func wordsAt(node *kong.Node, valueOf *kong.Flag, flags bool) (words []string) {
	switch {
	case valueOf != nil:
		return valueOf.EnumSlice()
	case flags:
		for _, f := range slices.Concat(node.AllFlags(true)...) {
			words = append(words, "--"+f.Name)
		}
		return words
	}
	for _, n := range node.Children {
		if !n.Hidden {
			words = append(words, n.Name)
		}
	}
	for _, p := range node.Positional {
		words = append(words, p.EnumSlice()...)
	}
	return words
}
