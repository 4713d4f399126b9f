package server

import (
	"flag"
	"fmt"
	"slices"
	"strings"

	"github.com/alecthomas/kong"
)

// ownFlag returns the game's flag that an argument names, or nil, and whether the next argument is its value.
func ownFlag(flags *flag.FlagSet, arg string) (f *flag.Flag, valueFollows bool) {
	if flags == nil || !strings.HasPrefix(arg, "-") {
		return nil, false
	}

	name, _, hasValue := strings.Cut(strings.TrimLeft(arg, "-"), "=")
	f = flags.Lookup(name)
	if f == nil || hasValue {
		return f, false
	}
	b, ok := f.Value.(interface{ IsBoolFlag() bool })
	return f, !ok || !b.IsBoolFlag()
}

// takeFlags sets the game's own flags, and returns the other arguments.
func takeFlags(flags *flag.FlagSet, args []string) (rest []string, err error) {
	for i := 0; i < len(args); i++ {
		f, valueFollows := ownFlag(flags, args[i])
		if f == nil {
			rest = append(rest, args[i])
			continue
		}

		_, value, given := strings.Cut(args[i], "=")
		switch {
		case given:
		case !valueFollows:
			value = "true"
		case i+1 == len(args):
			return nil, fmt.Errorf("--%s needs a value", f.Name)
		default:
			i++
			value = args[i]
		}
		if err := flags.Set(f.Name, value); err != nil {
			return nil, fmt.Errorf("--%s: %q: %w", f.Name, value, err)
		}
	}
	return rest, nil
}

// skipFlags returns the arguments without the game's own flags, which it does not set. Flags that are also among kept
// stay.
func skipFlags(flags *flag.FlagSet, args []string, kept []*kong.Flag) (rest []string) {
	for i := 0; i < len(args); i++ {
		switch f, valueFollows := ownFlag(flags, args[i]); {
		case f == nil || flagNamed(kept, f.Name) != nil:
			rest = append(rest, args[i])
		case valueFollows:
			i++
		}
	}
	return rest
}

// flagsBelow returns the flags of a command and of all its subcommands.
func flagsBelow(command *kong.Node) []*kong.Flag {
	flags := slices.Clone(command.Flags)
	for _, child := range command.Children {
		flags = append(flags, flagsBelow(child)...)
	}
	return flags
}

// flagNamed returns the flag with a long or a short name, or nil.
func flagNamed(flags []*kong.Flag, name string) *kong.Flag {
	for _, f := range flags {
		if f.Name == name || string(f.Short) == name || slices.Contains(f.Aliases, name) {
			return f
		}
	}
	return nil
}

// refuseHidingFlags returns an error if a flag of the game hides one that says where the world is. An operator who
// passed it would open another world.
func refuseHidingFlags(own *flag.FlagSet) error {
	for _, name := range []string{"data", "db"} {
		if own != nil && own.Lookup(name) != nil {
			return usageError{fmt.Errorf("the game's own flag %q hides otpd's flag of that name, "+
				"which says where the world is: rename the game's", name)}
		}
	}
	return nil
}

// hiddenFlags returns a warning for each of the game's flags that hides another one of otpd's.
func hiddenFlags(own *flag.FlagSet, otpds []*kong.Flag) (warnings []string) {
	if own == nil {
		return nil
	}

	own.VisitAll(func(f *flag.Flag) {
		hidden := flagNamed(otpds, f.Name)
		if hidden == nil || hidden.Name == "help" {
			return
		}

		warning := fmt.Sprintf("the game's own flag %q hides otpd's flag of that name: rename the game's", f.Name)
		switch {
		case hidden.Name == "config":
			warning += ", or set otpd's by OTPD_CONFIG"
		case len(hidden.Envs) > 0:
			warning += ", or set otpd's by " + hidden.Envs[0]
		}
		warnings = append(warnings, warning)
	})
	return warnings
}

// flagValue returns the last value of a flag that has one of the given spellings, before the arguments are parsed.
func flagValue(args []string, spellings ...string) (value string, given bool) {
	for i, arg := range args {
		if arg == "--" {
			break
		}

		name, attached, hasValue := strings.Cut(arg, "=")
		if len(name) > 2 && name[0] == '-' && name[1] != '-' { // as in -cFILE
			name, attached, hasValue = arg[:2], arg[2:], true
		}
		if !slices.Contains(spellings, name) {
			continue
		}

		value, given = attached, true
		if !hasValue && i+1 < len(args) {
			value = args[i+1]
		}
	}
	return value, given
}
