package server

import (
	"cmp"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/otpd/otpd/internal/commands"
)

// title is what the program calls itself. With several roles, Name is only that of the first.
func (g Game) title() string {
	if len(g.OtherRoles) > 0 {
		return strings.TrimSuffix(filepath.Base(os.Args[0]), ".exe")
	}
	return cmp.Or(g.Name, "otpd")
}

// invocation returns what a person types to start this program.
func invocation() string {
	path := os.Args[0]
	info, ok := debug.ReadBuildInfo()
	if !ok || !strings.Contains(path, "go-build") || strings.HasSuffix(info.Path, ".test") {
		return word(path)
	}
	return "go run " + strings.Replace(info.Path, "command-line-arguments", ".", 1)
}

// program returns the names by which hints and notices call this program.
func (g Game) program() commands.Program {
	if g.isZero() {
		return commands.Program{Title: "otpd", Invocation: "otpd"}
	}
	return commands.Program{Title: g.title(), Invocation: invocation()}
}

// reword makes the hints in an error name this program. err may be nil.
func (g Game) reword(err error) error {
	if err == nil {
		return nil
	}
	if text := g.program().Reword(err.Error()); text != err.Error() {
		return rewordedError{err, text}
	}
	return err
}

// rewordHelp does the same for the help of all commands, flags and arguments.
func (g Game) rewordHelp(parser *kong.Kong) error {
	program := commands.Program{Invocation: strings.ReplaceAll(g.title(), "$", "$$")} // kong expands variables later
	return kong.Visit(parser.Model, func(node kong.Visitable, next kong.Next) error {
		switch n := node.(type) {
		case *kong.Node:
			n.Help = program.Reword(n.Help)
		case *kong.Value:
			n.Help = program.Reword(n.Help)
		}
		return next(nil)
	})
}

// advisedMigration finds the command that a refusal advises.
var advisedMigration = regexp.MustCompile(`(?:otpd|mygame) (migrate up(?: --replace| --grow| --all-tables)?)`)

// advise rewords a refusal for a game's program, whose server may have no otpd, and adds the command to type. The
// daemon that has refused may be another process, so there is only the text to go by. db and data are the settings of
// these names, or empty. err may be nil.
func (g Game) advise(err error, db, data string) error {
	if err == nil || g.isZero() {
		return err
	}
	advised := advisedMigration.FindStringSubmatch(err.Error())
	if advised == nil {
		return g.reword(err)
	}

	program := invocation()
	const byOtpd = "run otpd migrate up with this schema"
	text := strings.NewReplacer(
		byOtpd, "run "+program+" migrate up, or "+byOtpd,
		"otpd migrate", program+" migrate",
		"mygame migrate", g.title()+" migrate",
		" with the new schema", "",
	).Replace(err.Error())

	command := program + " " + advised[1]
	switch {
	case db != "" && data != "": // the URL may have a password
		command += " --db URL, with the database's URL, and with OTPD_DATA set to " + word(data)
	case data != "":
		command += " --data " + word(data)
	default:
		command += ", with the daemon's --data or --db"
	}
	return rewordedError{err, text + "\nTo migrate, run: " + command}
}

// rewordedError is an error with another text.
type rewordedError struct {
	error
	text string
}

func (e rewordedError) Error() string { return e.text }
func (e rewordedError) Unwrap() error { return e.error }

// reportWriter makes the report of a migration name the game's commands instead of otpd's. It is given whole lines.
type reportWriter struct {
	out   io.Writer
	title string
}

func (w reportWriter) Write(line []byte) (int, error) {
	text := commands.Program{Invocation: w.title}.Reword(string(line))
	if _, err := io.WriteString(w.out, text); err != nil {
		return 0, err
	}
	return len(line), nil
}
