package sim

import (
	"encoding/binary"
	"fmt"
	"hash"
	"slices"
	"strings"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// trace records everything that happens. It is only converted to text if a run fails.
type trace struct {
	clock    *calendar
	hash     hash.Hash // of everything that happened
	problems []string  // what does not hold
	named    map[string]int
	names    map[do.ID]string
	schema   *do.Schema
	entries  []entry
}

// entry is a message, a frame, or a note.
type entry struct {
	at       int64
	note     string
	from, to string
	message  wire.Message
	frame    wire.Frame
}

// lines returns the last lines of the trace, or the last ones that have one of the words.
func (t *trace) lines(tail int, only []string) []string {
	printer := func() *wire.Printer { return &wire.Printer{Schema: t.schema, Names: t.names, Versions: true} }
	messages, frames := printer(), map[string]*wire.Printer{} // aliases mean something for one agent
	var out []string
	for i := range t.entries {
		p, e := messages, &t.entries[i]
		if e.frame != nil {
			agent := e.from
			if strings.HasPrefix(e.to, "agent") {
				agent = e.to
			}
			if p = frames[agent]; p == nil {
				p = printer()
				frames[agent] = p
			}
		}
		line := e.line(p)
		if len(only) == 0 || slices.ContainsFunc(only, func(word string) bool { return strings.Contains(line, word) }) {
			out = append(out, line)
		}
	}
	return out[max(0, len(out)-tail):]
}

func (e *entry) line(p *wire.Printer) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%9.3f", float64(e.at-epoch)/1e9)
	if e.from != "" {
		fmt.Fprintf(&b, " %s", e.from)
	}
	if e.to != "" {
		fmt.Fprintf(&b, " > %s", e.to)
	}
	if e.note != "" {
		fmt.Fprintf(&b, " [%s]", e.note)
	}
	switch {
	case e.message.Body != nil:
		fmt.Fprintf(&b, " %s", p.Message(e.message))
	case e.frame != nil:
		fmt.Fprintf(&b, " %s", p.Frame(e.frame))
	}
	return b.String()
}

// record remembers a message.
func (t *trace) record(note, from, to string, m wire.Message) {
	t.entries = append(t.entries, entry{at: t.clock.now, note: note, from: from, to: to, message: m})
}

// note remembers what an actor decided.
func (t *trace) note(who, format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	t.hash.Write([]byte(text))
	t.entries = append(t.entries, entry{at: t.clock.now, note: text, from: who})
}

// recordFrame remembers a frame.
func (t *trace) recordFrame(note, from, to string, f wire.Frame) {
	t.entries = append(t.entries, entry{at: t.clock.now, note: note, from: from, to: to, frame: f})
}

// stamp puts the time and the receiver of a message into the hash.
func (t *trace) stamp(who int) {
	var b [12]byte
	binary.BigEndian.PutUint64(b[:], uint64(t.clock.now))
	binary.BigEndian.PutUint32(b[8:], uint32(who))
	t.hash.Write(b[:])
}

// nameOf returns the name of an object, a session or a process.
func (t *trace) nameOf(id do.ID) string {
	if n, ok := t.names[id]; ok {
		return n
	}
	return id.String()
}

// name gives an id a name for the trace.
func (t *trace) name(id do.ID, prefix string) string {
	t.named[prefix]++
	n := fmt.Sprint(prefix, t.named[prefix])
	t.names[id] = n
	return n
}

// problem records that an invariant does not hold. Only the first problems are kept.
func (t *trace) problem(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	t.entries = append(t.entries, entry{at: t.clock.now, note: "PROBLEM " + text})
	if len(t.problems) < maxProblems && !slices.Contains(t.problems, text) {
		t.problems = append(t.problems, text)
	}
}

// maxProblems limits the problems that one run reports.
const maxProblems = 8
