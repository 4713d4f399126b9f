package commands

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"reflect"
	"regexp"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/daemon/printable"
	"github.com/otpd/otpd/internal/operator/api"
)

// Commands are the commands of this package, in the order of the help.
type Commands struct {
	// The servers.
	Status     statusCmd       `cmd:"" help:"Show the status of a daemon, or of all daemons of its cluster."`
	Partitions partitionsCmd   `cmd:"" help:"Show which daemon hosts which partition, or move one."`
	Drain      drainCmd        `cmd:"" help:"Stop a daemon once its players have left."`
	Upgrade    upgradeCmd      `cmd:"" help:"Finish an upgrade of otpd, once all daemons have it."`
	Backup     backupCmd       `cmd:"" help:"Make a checked copy of the world, also while people play."`
	Restore    restoreWorldCmd `cmd:"" help:"Take a stopped world back to a backup."`
	Accept     acceptCmd       `cmd:"" help:"Let a start go on that has refused its database or its clock."`
	DB         dbCmd           `cmd:"" name:"db" help:"Copy a world to another database, or reconcile a restored one."`

	Object objectCmd `cmd:"" help:"Find, show, change, add to and delete objects."`

	// The players.
	Sessions sessionsCmd `cmd:"" help:"List who is online, how sessions ended, or who sees an object."`
	Top      topCmd      `cmd:"" help:"Watch the sessions that cost most."`
	Why      whyCmd      `cmd:"" help:"Explain why a player sees an object, or does not."`
	Say      sayCmd      `cmd:"" help:"Send a message to all players, or to one."`
	Kick     kickCmd     `cmd:"" help:"End a player's sessions."`
	Account  accountCmd  `cmd:"" help:"Look after accounts: bans, passwords, export and deletion."`

	Maintenance maintenanceCmd `cmd:"" help:"Let only staff play, and tell the others why."`

	// The world.
	Map     mapCmd     `cmd:"" help:"Show the parents of the world, or the objects below one."`
	Zones   zonesCmd   `cmd:"" help:"List, prune or reset the stored zones of a paged parent."`
	Trace   traceCmd   `cmd:"" help:"Print the messages of an object, zone or player as they pass."`
	History historyCmd `cmd:"" help:"Show who changed what in the last minutes."`
	Undo    undoCmd    `cmd:"" help:"Put back the value that a field had before a change."`
	Ledger  ledgerCmd  `cmd:"" help:"Search the stored changes of gold, items and buildings."`
	Sums    sumsCmd    `cmd:"" help:"Show the totals in the setting sums, and their jumps."`
	Costs   costsCmd   `cmd:"" help:"Show the fields and zones that send most."`
	AIs     aisCmd     `cmd:"" name:"ais" help:"Show what each AI runs, and its slow handlers and panics."`

	Messages messagesCmd `cmd:"" help:"List, retry or drop durable messages."`
	Table    tableCmd    `cmd:"" help:"Push, export or take back the game's tables, such as its prices."`
	Scores   scoresCmd   `cmd:"" help:"Show leaderboards, or remove a cheater's scores."`

	// The operators.
	Console  consoleCmd  `cmd:"" help:"Print the link to the console of a daemon on this machine."`
	Operator operatorCmd `cmd:"" help:"Manage who may log in to the console and the admin API."`
	Audit    auditCmd    `cmd:"" help:"Show what operators have changed."`
}

// IsCommand reports whether a word is the name of one of Commands.
func IsCommand(word string) bool {
	_, ok := reflect.TypeFor[Commands]().FieldByNameFunc(func(name string) bool { return strings.EqualFold(name, word) })
	return ok
}

// ReadsConfig reports whether a word is the name of one of Commands that reads the configuration file.
func ReadsConfig(word string) bool {
	return IsCommand(word) && word != "db" // its arguments name the databases
}

// notAFlag matches the error for an argument such as -5.
var notAFlag = regexp.MustCompile(`^unknown flag --?[^-a-zA-Z]`)

// ExplainDash adds advice to the parser's error for an argument that looks like a flag. err may be nil.
func ExplainDash(err error) error {
	if err == nil || !notAFlag.MatchString(err.Error()) {
		return err
	}
	return fmt.Errorf("%w\nan argument that begins with - must come after all flags, and after --", err)
}

// wrongUsage is a mistake on the command line. It has the exit status of a bad configuration, without being called one.
type wrongUsage string

func usageError(format string, args ...any) error { return wrongUsage(fmt.Sprintf(format, args...)) }

func (e wrongUsage) Error() string { return string(e) }
func (wrongUsage) Unwrap() error   { return daemon.ErrConfig }

// Print prints answer as one line of JSON if that was asked for, and otherwise calls forPeople.
func (f *Flags) Print(answer any, forPeople func(p *Printer)) error {
	if f.JSON {
		text, err := json.Marshal(answer)
		if err == nil {
			_, err = fmt.Println(printable.JSON(string(text)))
		}
		return err
	}
	p := &Printer{tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)}
	forPeople(p)
	return p.out.Flush()
}

// Printer prints lines and tables. It escapes all text, so that a terminal does not obey what players have written.
type Printer struct{ out *tabwriter.Writer }

// Row prints a row of a table. The rows between two other lines share their columns. An empty cell is printed as "-".
func (p *Printer) Row(cells ...any) {
	texts := make([]string, len(cells))
	for i, cell := range cells {
		texts[i] = cmp.Or(printable.Line(text(cell)), "-")
	}
	fmt.Fprintln(p.out, strings.Join(texts, "\t"))
}

// Head prints the head of a table that has so many rows. Without any it prints none, unless that is empty.
func (p *Printer) Head(rows int, none string, columns ...any) {
	if rows > 0 {
		p.Row(columns...)
	} else if none != "" {
		p.Linef("%s", none)
	}
}

// Section returns what prints the rows of a further table. The first one brings an empty line and the head with it.
func (p *Printer) Section(columns ...any) (row func(cells ...any)) {
	return func(cells ...any) {
		if columns != nil {
			p.Linef("")
			p.Row(columns...)
		}
		columns = nil
		p.Row(cells...)
	}
}

// Linef prints a line.
func (p *Printer) Linef(format string, args ...any) {
	fmt.Fprintln(p.out, printable.Line(fmt.Sprintf(hintFormat(format), args...)))
}

// text returns a cell for people.
func text(cell any) string {
	switch v := cell.(type) {
	case json.RawMessage:
		return string(v)
	case api.Value:
		if v.Hidden != "" {
			return "(" + string(v.Hidden) + ")"
		}
		return string(v.Value)
	case api.ObjectRef:
		return named(v.Class, v.ID.String(), v.Name)
	case time.Time:
		if v.IsZero() {
			return ""
		}
		return v.Local().Format(time.DateTime)
	}
	return fmt.Sprint(cell)
}

// named returns an object for people.
func named(class, id, name string) string {
	if name != "" {
		return fmt.Sprintf("%s %s %q", class, id, name)
	}
	return strings.TrimSpace(class + " " + id)
}

// shorten returns as much of a text as fits into a table.
func shorten(text string) string {
	const most = 60
	if letters := []rune(text); len(letters) > most {
		return string(letters[:most-3]) + "..."
	}
	return text
}

// Warn tells the user which daemons are missing from an answer.
func Warn(silent []api.Silent) {
	for _, s := range silent {
		Notef("the answer is incomplete, because %s has not answered: %s", s.Name, s.Reason)
	}
}

// Notef tells the user something that is no part of the result.
func Notef(format string, args ...any) {
	fmt.Fprintln(os.Stderr, thisProgram().Title+":", printable.Line(fmt.Sprintf(hintFormat(format), args...)))
}
