package repl

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/otpd/otpd/internal/operator/when"
	"github.com/otpd/otpd/internal/sys/textfile"
	"github.com/otpd/otpd/internal/sys/userfile"
)

// step is one line of a script, or a repeat with its lines.
type step struct {
	line       int
	text       string
	verb, rest string
	try        bool // a refusal is no failure
	times      int  // of a repeat; 0: for ever
	body       []step
}

// script is a parsed file.
type script struct {
	name  string
	steps []step
}

// maxDepth is how deep repeats nest.
const maxDepth = 100

func readScript(path string) (*script, error) {
	text, err := textfile.Read(path, userfile.Script)
	if err != nil {
		return nil, err
	}
	return parseScript(path, string(text))
}

// parseScript finds the mistakes that need no server. Errors have the name and the line.
func parseScript(name, text string) (*script, error) {
	open := []step{{}}
	for i, line := range strings.Split(strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(text), "\n") {
		st, err := parseStep(line)
		st.line = i + 1
		top := len(open) - 1
		switch {
		case err != nil || st.verb == "":
		case st.verb == "repeat" && top == maxDepth:
			err = fmt.Errorf("more than %d repeats within each other", maxDepth)
		case st.verb == "repeat":
			open = append(open, st)
		case st.verb != "end":
			open[top].body = append(open[top].body, st)
		case top == 0:
			err = errors.New("end without repeat")
		case len(open[top].body) == 0:
			err = errors.New("nothing to repeat")
		default:
			open[top-1].body, open = append(open[top-1].body, open[top]), open[:top]
		}
		if err != nil {
			return nil, fmt.Errorf("%s:%d: %w", name, st.line, err)
		}
	}
	if len(open) > 1 {
		return nil, fmt.Errorf("%s:%d: repeat without end", name, open[len(open)-1].line)
	}
	return &script{name, open[0].body}, nil
}

func parseStep(line string) (st step, err error) {
	if st.text = strings.TrimSpace(line); st.text == "" || st.text[0] == '#' {
		return step{}, nil
	}
	if st.verb, st.rest = cutWord(st.text); st.verb == "try" {
		st.try = true
		st.verb, st.rest = cutWord(st.rest)
	}
	switch c, known := commands()[st.verb]; {
	case st.verb == "end" && st.rest == "", st.verb == "repeat" && st.rest == "":
	case st.verb == "repeat":
		if st.times, err = strconv.Atoi(st.rest); err != nil || st.times < 1 {
			return st, fmt.Errorf("repeat %q: want a count from 1, or nothing to repeat for ever", st.rest)
		}
	case !known:
		return st, fmt.Errorf("unknown command %q: there are %s, try, repeat and end", st.verb, strings.Join(slices.Sorted(maps.Keys(commands())), ", "))
	case st.rest == "" && c.usage != "" && c.usage[0] != '[':
		return st, fmt.Errorf("usage: %s %s", st.verb, c.usage)
	}
	return st, nil
}

// cutWord returns the first word of a text, and the rest.
func cutWord(text string) (word, rest string) {
	if words := strings.Fields(text); len(words) > 0 {
		return words[0], strings.TrimSpace(strings.TrimPrefix(strings.TrimSpace(text), words[0]))
	}
	return "", ""
}

// run runs a script up to its first failure. each runs one line.
func (sc *script) run(ctx context.Context, steps []step, each func(*step) error) error {
	for i := range steps {
		st := &steps[i]
		for n := 0; st.verb == "repeat" && (st.times == 0 || n < st.times); n++ {
			if err := sc.run(ctx, st.body, each); err != nil {
				return err
			}
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if st.verb == "repeat" {
			continue
		}
		if err := each(st); err != nil && (!st.try || errors.Is(err, errEnded) || errors.Is(err, errQuit)) {
			return fmt.Errorf("%s:%d: %s: %w", sc.name, st.line, st.verb, err)
		}
	}
	return nil
}

// do runs one line.
func (s *session) do(ctx context.Context, st *step) error {
	c, known := commands()[st.verb]
	if !known {
		return fmt.Errorf("%s is for scripts: otpd repl --file", st.verb)
	}
	args, err := s.expand(st.rest)
	if err != nil {
		return err
	}
	if err = c.run(s, ctx, args); errors.Is(err, errUsage) {
		return fmt.Errorf("usage: %s %s", st.verb, c.usage)
	}
	return err
}

var variable = regexp.MustCompile(`\$\$|\$(rand|int)\(([^(),]*),([^(),]*)\)|\$([A-Za-z_]\w*)((?:\.\w+)*)`)

// expand replaces the variables of a line. Values go in as JSON and are not expanded again, so what players wrote stays text. A $ that
// begins no variable stays.
func (s *session) expand(text string) (_ string, err error) {
	text = variable.ReplaceAllStringFunc(text, func(match string) string {
		m := variable.FindStringSubmatch(match)
		value, failed := s.value(match, m[4], m[5])
		if m[1] != "" {
			value, failed = random(m[1] == "int", m[2], m[3])
		}
		if failed != nil && err == nil {
			err = fmt.Errorf("%s: %w", match, failed)
		}
		return value
	})
	return text, err
}

func (s *session) value(match, name, path string) (text string, err error) {
	switch {
	case match == "$$":
		return "$", nil
	case name == "n":
		return strconv.Itoa(s.number) + path, nil
	case name == "result":
		value, err := member(s.result, path)
		return string(value), err
	case name == "": // a random number
		return match, nil
	}

	s.peer.run(func() {
		switch id, named := s.names[name]; {
		case !named:
			text = match
		case path == "":
			text = strconv.Quote(id.String())
		default:
			var value []byte
			value, err = s.read(name + path)
			text = string(value)
		}
	})
	return text, err
}

func random(whole bool, from, to string) (string, error) {
	const most = 1e15 // whole numbers are exact below it
	lo, err1 := strconv.ParseFloat(strings.TrimSpace(from), 64)
	hi, err2 := strconv.ParseFloat(strings.TrimSpace(to), 64)
	if err1 != nil || err2 != nil || !(-most < lo && lo <= hi && hi < most) {
		return "", errors.New("want two numbers, the lower one first")
	}
	if whole {
		return strconv.FormatInt(int64(lo)+rand.Int64N(int64(hi)-int64(lo)+1), 10), nil
	}
	return strconv.FormatFloat(lo+rand.Float64()*(hi-lo), 'f', 4, 64), nil
}

func parseDuration(text string) (time.Duration, error) {
	d, err := when.Duration(text)
	if err != nil || d < 0 {
		return 0, fmt.Errorf("%q is not a duration such as 500ms or 2s", text)
	}
	return d, nil
}
