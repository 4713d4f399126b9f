package operate

import (
	"reflect"
	"strings"
)

// Commands are the commands of this package, in the order of the help.
type Commands struct {
	Object objectCmd `cmd:"" help:"Look at objects, change them and search them."`

	// The players.
	Sessions sessionsCmd `cmd:"" help:"List who is online, how sessions ended, or who sees an object."`
	Top      topCmd      `cmd:"" help:"Watch the sessions that cost most."`
	Why      whyCmd      `cmd:"" help:"Explain why a player sees an object, or does not."`
	Say      sayCmd      `cmd:"" help:"Send a message to all players, or to one."`
	Kick     kickCmd     `cmd:"" help:"End a player's sessions."`
	Account  accountCmd  `cmd:"" help:"Look after players' accounts: bans, roles, passwords, export and deletion."`

	// The world.
	Map     mapCmd     `cmd:"" help:"Show the parents of the world, or the objects below one, now or some minutes ago."`
	Trace   traceCmd   `cmd:"" help:"Print the messages of an object, class, field, zone or session as they pass."`
	History historyCmd `cmd:"" help:"Show who changed what in the last minutes, or an object as it was."`
	Undo    undoCmd    `cmd:"" help:"Put back the value that a field had before a change in the history."`
	Sums    sumsCmd    `cmd:"" help:"Show the totals in the setting sums, and their jumps."`
	Costs   costsCmd   `cmd:"" help:"Show the fields and zones that send most."`
	AIs     aisCmd     `cmd:"" name:"ais" help:"Show what each AI process runs, and its slow handlers, late ticks and panics."`

	// The operators.
	Console  consoleCmd  `cmd:"" help:"Print the link that opens the console of a daemon on this machine."`
	Operator operatorCmd `cmd:"" help:"Manage who may log in to the console and the admin API."`
	Audit    auditCmd    `cmd:"" help:"Show what operators have changed."`
}

// IsCommand reports whether a word is the name of one of Commands.
func IsCommand(word string) bool {
	_, ok := reflect.TypeFor[Commands]().FieldByNameFunc(func(name string) bool { return strings.EqualFold(name, word) })
	return ok
}
