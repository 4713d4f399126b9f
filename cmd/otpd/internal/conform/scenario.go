package conform

import (
	"embed"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"strconv"
	"strings"
)

//go:embed testdata/*.txt
var files embed.FS

// Scenario is one text file of the suite.
type Scenario struct {
	Name string // of the file, without .txt
	Rule string // what it checks: the comment with which the file begins

	text   string
	needs  []string // what the driver must be able to do
	schema string   // of the server at the start; empty: that of clients
	steps  []step
}

// step is one line of a scenario.
type step struct {
	line    int
	verb    string   // a key of verbs
	args    []string // the words after it
	outcome []string // the words after "->"
	started bool     // it begins with "start": the scenario goes on without waiting for the outcome
}

// Scenarios returns the embedded scenarios whose names match a regular expression, in the order of their names.
func Scenarios(pattern string) ([]*Scenario, error) { return scenariosIn(files, pattern) }

// scenariosIn is Scenarios for the folder testdata of dir.
func scenariosIn(dir fs.FS, pattern string) ([]*Scenario, error) {
	match, err := regexp.Compile(pattern)
	if err != nil {
		return nil, err
	}
	paths, err := fs.Glob(dir, "testdata/*.txt")
	if err != nil {
		return nil, err
	}
	var all []*Scenario
	for _, p := range paths {
		name := strings.TrimSuffix(path.Base(p), ".txt")
		if !match.MatchString(name) {
			continue
		}
		text, err := fs.ReadFile(dir, p)
		if err != nil {
			return nil, err
		}
		s, err := parseScenario(name, string(text))
		if err != nil {
			return nil, err
		}
		all = append(all, s)
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("no scenario matches %q", pattern)
	}
	return all, nil
}

func parseScenario(name, text string) (*Scenario, error) {
	s := &Scenario{Name: name, text: text}
	head := true
	for i, line := range strings.Split(text, "\n") {
		comment, isComment := strings.CutPrefix(line, "#")
		if head = head && isComment; head {
			s.Rule = strings.TrimSpace(s.Rule + comment)
		}
		if isComment {
			continue
		}
		if err := s.parseLine(i+1, line); err != nil {
			return nil, fmt.Errorf("%s.txt:%d: %w", name, i+1, err)
		}
	}
	if s.Rule == "" {
		return nil, fmt.Errorf("%s.txt:1: a scenario begins with a comment that states its rule", name)
	}
	return s, nil
}

func (s *Scenario) parseLine(n int, line string) error {
	words, err := split(line)
	switch {
	case err != nil || len(words) == 0:
		return err
	case words[0] == "needs":
		s.needs = append(s.needs, words[1:]...)
		return nil
	case words[0] == "schema" && len(words) == 2:
		s.schema = words[1]
		return nil
	}
	st := step{line: n}
	if st.started = words[0] == "start" && len(words) > 1; st.started {
		words = words[1:]
	}
	st.verb, words = words[0], words[1:]
	if _, ok := verbs[st.verb]; !ok && len(words) > 0 {
		st.verb, words = st.verb+" "+words[0], words[1:]
	}
	for i, w := range words {
		if w == "->" {
			words, st.outcome = words[:i], words[i+1:]
			break
		}
	}
	v, ok := verbs[st.verb]
	switch st.args = words; {
	case !ok:
		return fmt.Errorf("unknown step %q", st.verb)
	case len(words) < v.args:
		return fmt.Errorf("%s needs %d arguments", st.verb, v.args)
	case v.ask == nil && (st.started || st.outcome != nil):
		return fmt.Errorf("%s has no outcome", st.verb)
	}
	s.steps = append(s.steps, st)
	return nil
}

// split splits a line at spaces that are outside of JSON strings, arrays and objects.
func split(line string) (words []string, err error) {
	start, depth, quoted := 0, 0, false
	for i := 0; i <= len(line); i++ {
		switch {
		case i == len(line) || !quoted && depth == 0 && (line[i] == ' ' || line[i] == '\r'):
			if i > start {
				words = append(words, line[start:i])
			}
			start = i + 1
		case quoted && line[i] == '\\':
			i++
		case line[i] == '"':
			quoted = !quoted
		case !quoted && (line[i] == '[' || line[i] == '{'):
			depth++
		case !quoted && (line[i] == ']' || line[i] == '}'):
			depth--
		}
	}
	if quoted || depth != 0 {
		return nil, errors.New("a quote or a bracket is not closed")
	}
	return words, nil
}

var repeated = regexp.MustCompile(`^"(0x)?(.*)"\*(\d{1,6})$`)

// value returns the JSON of a word. "ab"*3 is "ababab", and "0xff"*2 is "0xffff".
func value(word string) (json.RawMessage, error) {
	if m := repeated.FindStringSubmatch(word); m != nil {
		n, _ := strconv.Atoi(m[3]) // it has at most six digits
		word = `"` + m[1] + strings.Repeat(m[2], n) + `"`
	}
	if !json.Valid([]byte(word)) {
		return nil, fmt.Errorf("%s is not JSON", word)
	}
	return json.RawMessage(word), nil
}

// assignments parses words of the form Name=VALUE.
func assignments(words []string) (map[string]json.RawMessage, error) {
	all := map[string]json.RawMessage{}
	for _, w := range words {
		name, text, _ := strings.Cut(w, "=")
		v, err := value(text)
		if err != nil {
			return nil, fmt.Errorf("%s: want Name=VALUE: %w", w, err)
		}
		all[name] = v
	}
	return all, nil
}
