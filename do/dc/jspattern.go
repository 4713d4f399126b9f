package dc

import (
	"cmp"
	"fmt"
	"regexp/syntax"
	"slices"
	"strings"
	"unicode"
)

// JavaScript's regular expressions differ from Go's in syntax, in what \s, . and (?i) match, and in their version of Unicode. So a
// pattern is translated from its syntax tree, with every set of characters spelled out.

// tsProgram is a pattern as an automaton, which clients/typescript/src/pattern.ts runs in linear time.
type tsProgram struct {
	// Tests are JavaScript regular expressions that match one character or the empty string.
	Tests []string `json:"tests"`
	// Each step is an index into Tests, then the steps that follow if the test passes. Step 0 is the first; -1 is the match.
	Steps [][]int `json:"steps"`
}

// translatePattern returns a pattern of a fields.Type as the source of a RegExp with the flag u, and as a program.
func translatePattern(pattern string) (source string, program *tsProgram) {
	re, err := syntax.Parse(pattern, syntax.Perl)
	if err != nil {
		panic(fmt.Sprintf("dc: a type has the invalid pattern %q: %v", pattern, err))
	}
	prog, _ := syntax.Compile(re.Simplify()) // it never fails
	program = &tsProgram{Tests: []string{""}, Steps: [][]int{{0, prog.Start}}}
	for _, inst := range prog.Inst[1:] { // the first instruction always fails; step 0 takes its place
		test, next := "", []int{int(inst.Out)}
		switch inst.Op {
		case syntax.InstAlt, syntax.InstAltMatch:
			next = append(next, int(inst.Arg))
		case syntax.InstMatch:
			next = []int{-1}
		case syntax.InstEmptyWidth:
			test = jsAssertions[syntax.EmptyOp(inst.Arg)]
		case syntax.InstRune, syntax.InstRune1, syntax.InstRuneAny, syntax.InstRuneAnyNotNL:
			test = jsRunes(inst.Rune, syntax.Flags(inst.Arg))
		}
		if !slices.Contains(program.Tests, test) {
			program.Tests = append(program.Tests, test)
		}
		next = slices.DeleteFunc(next, func(to int) bool { return to == 0 })
		program.Steps = append(program.Steps, append([]int{slices.Index(program.Tests, test)}, next...))
	}
	return jsRegexp(re), program
}

// jsAssertions need no flag m, with which JavaScript also ends lines at \r, U+2028 and U+2029.
var jsAssertions = map[syntax.EmptyOp]string{
	syntax.EmptyBeginLine: `(?<![^\n])`, syntax.EmptyEndLine: `(?![^\n])`,
	syntax.EmptyBeginText: `^`, syntax.EmptyEndText: `$`,
	syntax.EmptyWordBoundary: `\b`, syntax.EmptyNoWordBoundary: `\B`,
}

// jsAtoms are the operators that have no operand. An empty match is spelled out, since an empty pattern would be no pattern.
var jsAtoms = map[syntax.Op]string{
	syntax.OpNoMatch: `[]`, syntax.OpEmptyMatch: `(?:)`, syntax.OpAnyCharNotNL: `[^\n]`, syntax.OpAnyChar: `[^]`,
	syntax.OpBeginLine: jsAssertions[syntax.EmptyBeginLine], syntax.OpEndLine: jsAssertions[syntax.EmptyEndLine],
	syntax.OpBeginText: jsAssertions[syntax.EmptyBeginText], syntax.OpEndText: jsAssertions[syntax.EmptyEndText],
	syntax.OpWordBoundary: jsAssertions[syntax.EmptyWordBoundary], syntax.OpNoWordBoundary: jsAssertions[syntax.EmptyNoWordBoundary],
}

// jsRegexp returns the source of a RegExp that matches the same strings as re.
func jsRegexp(re *syntax.Regexp) string {
	var parts []string
	for _, sub := range re.Sub {
		parts = append(parts, jsRegexp(sub))
	}
	inner := strings.Join(parts, "")
	switch re.Op {
	case syntax.OpLiteral:
		for _, r := range re.Rune {
			parts = append(parts, jsRunes([]rune{r}, re.Flags))
		}
		return strings.Join(parts, "")
	case syntax.OpCharClass:
		return jsRunes(re.Rune, 0)
	case syntax.OpStar:
		return "(?:" + inner + ")*"
	case syntax.OpPlus:
		return "(?:" + inner + ")+"
	case syntax.OpQuest:
		return "(?:" + inner + ")?"
	case syntax.OpRepeat:
		if re.Max < 0 {
			return fmt.Sprintf("(?:%s){%d,}", inner, re.Min)
		}
		return fmt.Sprintf("(?:%s){%d,%d}", inner, re.Min, re.Max)
	case syntax.OpAlternate:
		return "(?:" + strings.Join(parts, "|") + ")"
	}
	return cmp.Or(jsAtoms[re.Op], inner) // or else it is a concatenation or a capture
}

// jsRunes returns a character class. runes is a single rune, to which syntax.FoldCase may apply, or pairs of first and last.
func jsRunes(runes []rune, flags syntax.Flags) string {
	var b strings.Builder
	write := func(r rune) {
		if r < unicode.MaxASCII && (unicode.IsLetter(r) || unicode.IsDigit(r)) {
			b.WriteRune(r)
		} else {
			fmt.Fprintf(&b, `\u{%x}`, r)
		}
	}
	if len(runes) == 1 {
		write(runes[0])
		for r := unicode.SimpleFold(runes[0]); flags&syntax.FoldCase != 0 && r != runes[0]; r = unicode.SimpleFold(r) {
			write(r)
		}
		runes = nil
	}
	for pair := range slices.Chunk(runes, 2) {
		if write(pair[0]); pair[1] != pair[0] {
			b.WriteByte('-')
			write(pair[1])
		}
	}
	return "[" + b.String() + "]"
}
