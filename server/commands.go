package server

import (
	"fmt"
	"io"
	"log/slog"
	"os"
	"reflect"
	"runtime"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/internal/commands"
	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/sys/version"
)

// commandLine are what a game's program does besides serving.
type commandLine struct {
	commands.Commands

	Config  commands.ConfigCmd `cmd:"" help:"Print, show or check the configuration."`
	Migrate struct{}           `cmd:"" help:"Migrate the database to this release of the game."` // see migrateOptions
	Version struct{}           `cmd:"" help:"Print the versions of otpd and Go in this program."`
}

func isCommand(word string) bool {
	_, ok := reflect.TypeFor[commandLine]().FieldByNameFunc(func(name string) bool {
		return name != "Commands" && strings.ToLower(name) == word
	})
	return ok
}

// modelOf returns the flags and commands of a struct for kong.
func modelOf(grammar any) *kong.Node { return kong.Must(grammar, daemon.CommandLine()...).Model.Node }

// commandIndex returns the index of the argument that names a command, or -1. That is the first one that is neither a
// flag nor a flag's value. A start refuses such an argument, so no command takes a command line away from a start.
func (g Game) commandIndex(args []string) int {
	if g.isZero() || !slices.ContainsFunc(args, isCommand) {
		return -1
	}

	settings := modelOf(new(options)).Flags
	isValue := false // the next argument that is not the game's belongs to a flag of otpd
	for i := 0; i < len(args); i++ {
		switch own, valueFollows := ownFlag(g.Flags, args[i]); {
		case valueFollows:
			i++
		case own != nil:
		case isValue:
			isValue = false
		case strings.HasPrefix(args[i], "-"):
			f := flagNamed(settings, strings.TrimLeft(args[i], "-"))
			isValue = f != nil && !f.IsBool()
		case isCommand(args[i]):
			return i
		default:
			return -1
		}
	}
	return -1
}

// command runs a command, with the arguments that stand before and after its name.
func (g Game) command(before []string, name string, after []string) error {
	g.program().Adopt()
	if name == "migrate" {
		return g.migrate(slices.Concat(before, after))
	}

	args := g.commandLine(before, name, after)
	readsSettings := commands.ReadsConfig(name) || (name == "config" && !slices.Contains(after, "default"))
	gameArgs := slices.Concat(before, after)
	if readsSettings {
		serviceArgs, leave, err := g.enterServiceFor(args)
		if err != nil {
			return g.reword(err)
		}
		defer leave()
		gameArgs = slices.Concat(serviceArgs, gameArgs)
	}

	config := commands.ConfigOfGame(func() (daemon.Hosted, error) { return g.toCheck(gameArgs) })
	parsed, err := daemon.Parse(&commandLine{Config: config}, args, readsSettings,
		kong.Name(g.title()), kong.ConfigureHelp(kong.HelpOptions{Compact: true}), kong.PostBuild(g.rewordHelp),
		kong.BindTo(os.Stdout, (*io.Writer)(nil)))
	if err != nil {
		return g.reword(usageError{commands.ExplainDash(err)})
	}

	switch name {
	case "version":
		_, err := fmt.Printf("%s with otpd v%s %s\n", g.title(), version.Number, runtime.Version())
		return err
	case "config":
		parsed.Warnings = append(parsed.Warnings, hiddenFlags(g.Flags, modelOf(new(options)).Flags)...)
	}
	return g.reword(parsed.Context.Run(parsed.Sources, parsed))
}

// toCheck returns the game as a start would host it. Its classes may depend on its flags, which are among args.
func (g Game) toCheck(args []string) (daemon.Hosted, error) {
	if _, err := takeFlags(g.Flags, args); err != nil {
		return daemon.Hosted{}, err
	}

	hosted, _, err := g.hosted(ai.Config{Log: slog.Default()}, "")
	return hosted, err
}

// commandLine returns a command's arguments as otpd would get them: with its name first, and without the game's flags.
// A flag that both have is the game's before the name, and the command's after it.
func (g Game) commandLine(before []string, name string, after []string) []string {
	all := modelOf(new(commandLine))
	command := all.Children[slices.IndexFunc(all.Children, func(n *kong.Node) bool { return n.Name == name })]
	flags := append(flagsBelow(command), all.Flags...)

	for _, arg := range before {
		if f, _ := ownFlag(g.Flags, arg); f != nil && flagNamed(flags, f.Name) != nil {
			commands.Notef("the flag %q before %s is the game's own: the command's flag comes after it", f.Name, name)
		}
	}

	end := slices.Index(after, "--")
	if end < 0 {
		end = len(after)
	}
	return slices.Concat(
		[]string{name}, skipFlags(g.Flags, after[:end], flags), skipFlags(g.Flags, before, nil), after[end:])
}

// printCommands prints the part of --help that lists the commands.
func printCommands(out io.Writer) {
	fmt.Fprintln(out, "\nCommands:")
	for _, command := range modelOf(new(commandLine)).Children {
		fmt.Fprintf(out, "  %-12s  %s\n", command.Name, command.Help)
	}
	fmt.Fprintf(out, "\nWithout a command, the game starts. Each has its own help, as in: %s migrate --help\n",
		invocation())
}
