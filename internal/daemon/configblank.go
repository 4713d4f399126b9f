package daemon

import (
	"fmt"
	"os"
	"reflect"
	"slices"

	"github.com/goccy/go-yaml/parser"
)

// risky says what applies without a value, for settings whose default allows more than the operator may think, or keeps the world somewhere
// else.
var risky = map[string]string{
	"interests":   "the default applies, any: clients may look into every zone",
	"no_relocate": "clients may move the objects that they own",
	"per_address": "one address may have any number of connections",
	"version":     "clients of any version may connect",
	"user":        "the daemon keeps the privileges with which it is started",
	"roles":       "the daemon has all roles",
	"db":          "the world is stored in SQLite",
	"data":        "the default applies, otpd-data in the current directory",
	"bus":         `the bus listens at its default address; bus: "" turns it off`,
	"admin":       `the admin port listens at its default address; admin: "" turns it off`,
}

// blanks returns a warning for each setting that is named without a value, so that its default applies unnoticed. file may be nil. empty
// has the names of the variables that are set but empty.
func blanks(file *File, empty []string, sources Sources) (warnings []string) {
	for field := range reflect.TypeFor[Config]().Fields() {
		key, env, standard := field.Tag.Get("yaml"), field.Tag.Get("env"), field.Tag.Get("default")
		effect, isRisky := risky[key]
		if !isRisky {
			effect = "the default applies, " + standard
		}
		value, named := any(nil), false
		if file != nil {
			value, named = file.set[key]
		}
		var cause string
		switch {
		case named && value == nil && sources[key] == "" && (isRisky || standard != ""):
			cause = file.line(key) + " has no value"
		case named && isRisky && standard == "" && sources[key] == file.source(key) && expandsToNothing(value):
			cause = fmt.Sprintf("%s has no value, because %s is empty", file.line(key), value)
		case isRisky && sources[key] == "" && slices.Contains(empty, env):
			cause = "the variable " + env + " is empty"
		default:
			continue
		}
		warnings = append(warnings, fmt.Sprintf("%s: %s, so %s. Give it a value, or remove it", key, cause, effect))
	}
	return warnings
}

// expandsToNothing reports whether a value consists of variables that are all empty.
func expandsToNothing(value any) bool {
	text, _ := value.(string)
	expanded, err := expand(text, os.Getenv)
	return err == nil && text != "" && expanded == ""
}

// line returns "otpd.yaml:3" for a key. A missing value has no position of its own.
func (f *File) line(key string) string {
	var line int
	if file, err := parser.ParseBytes(f.raw, 0); err == nil {
		_, _ = fmt.Sscanf(keyPlace(file, key), "[%d:", &line)
	}
	return fmt.Sprintf("%s:%d", f.path, line)
}
