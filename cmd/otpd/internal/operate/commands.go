package operate

import (
	"reflect"
	"strings"
)

// Commands are the commands of this package, in the order of the help.
type Commands struct {
	// The players.

	// The world.

	// The operators.
	Whoami whoamiCmd `cmd:"" help:"Show your name and role at a daemon's admin API."`
}

// IsCommand reports whether a word is the name of one of Commands.
func IsCommand(word string) bool {
	_, ok := reflect.TypeFor[Commands]().FieldByNameFunc(func(name string) bool { return strings.EqualFold(name, word) })
	return ok
}
