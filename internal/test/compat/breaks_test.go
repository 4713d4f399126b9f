package compat

import (
	_ "embed"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

//go:embed breaks.txt
var breaksText string

// breakKinds are the first words of the lines in breaks.txt. Each has one test, which calls requireListedBreaks.
var breakKinds = []string{"api", "command", "setting", "route", "page", "metric"}

// stepToWrite stands for the upgrade step in the line that a failed test prints.
const stepToWrite = "WHAT A USER HAS TO DO"

// parseBreaks returns the breaks of a list by their kinds.
func parseBreaks(list string) (map[string][]string, error) {
	breaks := map[string][]string{}
	for line := range strings.Lines(list) {
		line = strings.TrimSpace(line)
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}

		subject, step, _ := strings.Cut(line, " => ")
		kind, what, _ := strings.Cut(subject, " ")
		switch {
		case !slices.Contains(breakKinds, kind):
			return nil, fmt.Errorf("%q has to begin with one of %v", line, breakKinds)
		case step == "" || step == stepToWrite:
			return nil, fmt.Errorf("%q lacks its upgrade step", line)
		case slices.Contains(breaks[kind], what):
			return nil, fmt.Errorf("%q is there twice", subject)
		}
		breaks[kind] = append(breaks[kind], what)
	}
	return breaks, nil
}

// checkBreaks returns an error unless a list has exactly the breaks of one kind that were found.
func checkBreaks(list, kind string, found []string) error {
	listed, err := parseBreaks(list)
	if err != nil {
		return fmt.Errorf("breaks.txt: %w", err)
	}

	var text strings.Builder
	if unlisted := missing(found, listed[kind]); len(unlisted) > 0 {
		text.WriteString("\nThis breaks what the last release documents. Keep what was there, or, if the break makes " +
			"games safer or better, add these lines to internal/test/compat/breaks.txt, " +
			"and the steps to the changelog:\n")
		for _, what := range slices.Sorted(slices.Values(unlisted)) {
			fmt.Fprintf(&text, "%s %s => %s\n", kind, what, stepToWrite)
		}
	}
	for _, what := range missing(listed[kind], found) {
		fmt.Fprintf(&text, "\nThis is no break, so remove it from internal/test/compat/breaks.txt: %s %s", kind, what)
	}

	if text.Len() > 0 {
		return fmt.Errorf("breaks.txt differs from the breaks that were found:%s", text.String())
	}
	return nil
}

// requireListedBreaks fails unless breaks.txt has exactly these breaks of one kind.
func requireListedBreaks(t *testing.T, kind string, found []string) {
	t.Helper()
	if err := checkBreaks(breaksText, kind, found); err != nil {
		t.Error(err)
	}
}

// outermost leaves out the names that continue another one after a separator, such as the flags of a command that is
// gone, so that one break is one line.
func outermost(names []string, separator string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		return slices.ContainsFunc(names, func(outer string) bool { return strings.HasPrefix(name, outer+separator) })
	})
}

func TestListOfBreaksIsWellFormed(t *testing.T) {
	_, err := parseBreaks(breaksText)
	require.NoError(t, err)
}

func TestListOfBreaksHasToBeExact(t *testing.T) {
	const line = "command trace --count => use --limit\r\n"
	found := []string{"trace --count"}
	require.NoError(t, checkBreaks("# a comment\n\n"+line, "command", found))

	for list, says := range map[string]string{
		"":                          "\ncommand trace --count => " + stepToWrite + "\n",
		"api trace --count => none": "\ncommand trace --count => " + stepToWrite + "\n",

		line + "command say => none":              "remove it from internal/test/compat/breaks.txt: command say",
		line + line:                               "is there twice",
		line + "flag say => none":                 "has to begin with one of",
		"command trace --count":                   "lacks its upgrade step",
		"command trace --count => ":               "lacks its upgrade step",
		"command trace --count => " + stepToWrite: "lacks its upgrade step",
	} {
		require.ErrorContains(t, checkBreaks(list, "command", found), says, list)
	}

	require.Equal(t, []string{"say", "says -x"}, outermost([]string{"say", "say --to", "says -x"}, " -"))
}
