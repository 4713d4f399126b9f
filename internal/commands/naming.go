package commands

import (
	"regexp"
	"strings"
	"sync/atomic"
)

// Program is a game's program that runs the commands in the place of otpd.
type Program struct {
	Title      string // begins its notices
	Invocation string // what a person types to start it
}

// adopter is nil in otpd. It belongs to the process, like the standard output that the commands print to.
var adopter atomic.Pointer[Program]

// Adopt makes the notices and hints of all commands name p.
func (p Program) Adopt() { adopter.Store(&p) }

func thisProgram() Program {
	if p := adopter.Load(); p != nil {
		return *p
	}
	return Program{Title: "otpd", Invocation: "otpd"}
}

// quotedOrHint matches a text in double quotes, or otpd and the word after it.
var quotedOrHint = regexp.MustCompile(`"(?:\\.|[^"\\])*"?|(?:^|[\s(])otpd [a-z]+`)

// Reword makes the hints in one of otpd's own sentences name p, if p has their command. It leaves alone what the
// sentence has in double quotes, which may come from a player.
func (p Program) Reword(sentence string) string {
	return quotedOrHint.ReplaceAllStringFunc(sentence, func(found string) string {
		before, command, _ := strings.Cut(found, "otpd ")
		shared := IsCommand(command) || command == "config" || command == "migrate"
		if found[0] == '"' || !shared {
			return found
		}
		return before + p.Invocation + " " + command
	})
}

// hint is Reword for the program that runs.
func hint(sentence string) string { return thisProgram().Reword(sentence) }

// hintFormat is hint for a format of package fmt.
func hintFormat(format string) string {
	return Program{Invocation: strings.ReplaceAll(thisProgram().Invocation, "%", "%%")}.Reword(format)
}
