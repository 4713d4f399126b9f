package stateserver

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/test/scenario"
	"github.com/otpd/otpd/wire"
)

// Nobody but the States notices where objects are. So each scenario also runs in another layout: the objects of one State are spread over
// three, and those of several States are in one.

// layout runs the commands of a scenario with other States.
type layout struct {
	*stage
	here   *stage             // as the file says
	states []scenario.Command // that begin with the next command
	begun  bool
	ends   bool // what follows depends on the layout

	heardHere, heardThere []heard // until then
}

// inBothLayouts runs a command here and there. In the end others must have heard the same.
func inBothLayouts(t *testing.T) func(scenario.Command) (string, error) {
	here := newStage(t)
	there := layout{stage: newStage(t), here: here}
	t.Cleanup(func() {
		if !t.Failed() {
			require.Equal(t, inOrder(there.heardHere), inOrder(there.heardThere), "where objects are in other States")
		}
	})
	return func(cmd scenario.Command) (string, error) {
		here.sent, there.sent = nil, nil
		if there.ends = there.ends || there.decides(&cmd); there.ends {
			return here.run(cmd)
		}
		elsewhere, wrong := there.run(cmd)
		text, err := here.run(cmd)
		if there.ends = here.awaitsDatabase() || there.awaitsDatabase(); there.ends {
			return text, err
		}
		if cmd.Name == "dump" && !here.world.Printer.Versions {
			require.Equal(t, text, elsewhere, "line %d, where objects are in other States", cmd.Line)
		}
		require.Equal(t, err, wrong, "line %d, where objects are in other States", cmd.Line)
		there.heardHere, there.heardThere = append(there.heardHere, here.heard()...), append(there.heardThere, there.heard()...)
		return text, err
	}
}

// decides reports whether the layout decides what follows. A scenario says so itself with depends, or has one State begin or die later, or
// be late.
func (l *layout) decides(cmd *scenario.Command) bool {
	switch cmd.Name {
	case "depends", "hold", "cut", "kill":
		return true
	case "linklost":
		return !cmd.Has("database")
	case "state":
		return l.begun
	}
	return false
}

// awaitsDatabase reports whether the database has to decide about a bundle. That is the one difference that several States make.
func (s *stage) awaitsDatabase() bool {
	return slices.ContainsFunc(s.sent, func(m wire.Message) bool {
		b, ok := m.Body.(*wire.Prepare)
		return ok && b.Held
	})
}

func (l *layout) run(cmd scenario.Command) (string, error) {
	switch cmd.Name {
	case "state":
		l.states = append(l.states, cmd)
		return "", nil
	case "classes", "place", "versions":
	case "db":
		return "", l.answer(cmd)
	default:
		if err := l.begin(); err != nil {
			return "", err
		}
	}
	if cmd.Name != "succeed" {
		return l.stage.run(cmd)
	}
	for _, name := range []string{"state1", "state2", "state3"} {
		if _, err := l.stage.run(scenario.Command{Name: cmd.Name, Args: []scenario.Arg{{Value: name}}}); err != nil {
			return "", err
		}
	}
	return "", nil
}

// begin begins three States instead of one, or one instead of several.
func (l *layout) begin() error {
	if l.begun {
		return nil
	}
	l.begun = true
	all := l.states
	if len(all) == 1 {
		l.world.Spread = []do.Partition{1, 2, 3}
		all = []scenario.Command{all[0], with(all[0], "state2", "2"), with(all[0], "state3", "3")}
	} else {
		i := slices.IndexFunc(all, func(cmd scenario.Command) bool { return cmd.Has("database") })
		all = []scenario.Command{with(all[max(i, 0)], "state1", "1,2,3")}
	}
	for _, cmd := range all {
		if _, err := l.stage.run(cmd); err != nil {
			return err
		}
	}
	return nil
}

// with returns a state command for another State.
func with(cmd scenario.Command, name, partitions string) scenario.Command {
	cmd.Args = append([]scenario.Arg{{Value: name}, {Key: "partitions", Value: partitions}}, cmd.Args[1:]...)
	return cmd
}

// answer answers what the States have asked the database about the rows of the oldest question here. It may come later there, but before
// it is answered. Each State asks for the schema by itself.
func (l *layout) answer(cmd scenario.Command) error {
	if len(l.here.asked) == 0 {
		return nil // the command says so
	}
	about := l.here.askedAbout(&l.here.asked[0])
	if !slices.ContainsFunc(l.asked, func(m wire.Message) bool { return slices.Contains(l.askedAbout(&m), about[0]) }) {
		if _, err := l.stage.run(scenario.Command{Name: "tick", Args: []scenario.Arg{{Value: "10ms"}}}); err != nil {
			return err
		}
	}
	var left []wire.Message
	answered := map[do.Channel]bool{}
	for _, m := range l.asked {
		if answered[m.From] && cmd.Has("lost") || !slices.ContainsFunc(l.askedAbout(&m), func(name string) bool { return slices.Contains(about, name) }) {
			left = append(left, m)
			continue
		}
		answered[m.From] = true
		l.asked = []wire.Message{m}
		if _, err := l.stage.run(cmd); err != nil {
			return err
		}
		left = append(left, l.asked...)
	}
	if l.asked = left; len(answered) == 0 && about[0] != "" {
		return fmt.Errorf("the database was not asked about %v", about)
	}
	return nil
}

// askedAbout returns the names of the rows that a question to the database is about.
func (s *stage) askedAbout(m *wire.Message) (names []string) {
	name := s.world.Printer.Names
	switch b := m.Body.(type) {
	case *wire.DBWriteAll:
		for _, w := range b.Writes {
			names = append(names, name[w.DO])
		}
		return names
	case *wire.DBCommit:
		for _, id := range rowsOf(b) {
			names = append(names, name[id])
		}
		return names
	case *wire.DBOutcome:
		return []string{name[b.Tx]}
	}
	return []string{name[m.Body.Facts().DO]}
}

// heard is what one receiver has heard of one object. There is no order between two objects.
type heard struct {
	who, what string
	enters    *wire.EnterLocation
}

// heard returns what others than the States and the database have heard since the last command.
func (s *stage) heard() (all []heard) {
	p := *s.world.Printer
	p.Versions = false // States count the lives of their objects
	for _, m := range s.sent {
		for _, to := range m.To {
			if to.Kind == do.KindObject || to.Kind == do.KindChildren || to.Kind == do.KindControl && to.Zone != do.RoleClientAgent {
				continue
			}
			for _, b := range apart(m.Body) {
				h := heard{who: p.Channel(to) + " hears of " + p.Names[b.Facts().DO], what: p.Body(b)}
				if m.From.Kind == do.KindControl && slices.Contains(all, h) {
					continue // each State says it
				}
				all = watch(all, h, b, &p)
			}
		}
	}
	return all
}

// inOrder returns what was heard as text, by receiver and object.
func inOrder(all []heard) string {
	slices.SortStableFunc(all, func(a, b heard) int { return strings.Compare(a.who, b.who) })
	var text strings.Builder
	for _, h := range all {
		text.WriteString(h.who + ": " + h.what + "\n")
	}
	return text.String()
}

// watch adds h, as a watcher of a location sees it: it learns of an object when the parent has it in its list. What was set of the object
// until then is in its entry.
func watch(all []heard, h heard, b wire.Body, p *wire.Printer) []heard {
	switch b := b.(type) {
	case *wire.EnterLocation:
		h.enters = b
		all = slices.DeleteFunc(all, func(before heard) bool { return before.who == h.who && strings.HasPrefix(before.what, "Update") })
	case *wire.Update:
		i := slices.IndexFunc(all, func(before heard) bool { return before.who == h.who && before.enters != nil })
		if i >= 0 {
			entry := all[i].enters.Entry
			entry.Fields = fields.Merge(entry.Fields, b.Fields)
			all[i].enters = &wire.EnterLocation{Entry: entry}
			all[i].what = p.Body(all[i].enters)
			return all
		}
	}
	return append(all, h)
}

// apart returns what a message says of each object, without what differs with the number of States.
func apart(b wire.Body) (all []wire.Body) {
	var entries []wire.Entry
	switch b := b.(type) {
	case *wire.AIEntered: // the AI adds up what several States say
		if slices.Contains(b.DOs, b.Root) {
			all = append(all, &wire.AIEntered{Root: b.Root})
		}
		return all
	case *wire.StateDone:
		return []wire.Body{&wire.StateDone{Context: b.Context}}
	case *wire.TakeRole:
		return []wire.Body{&wire.TakeRole{Role: b.Role}}
	case *wire.Done:
		done := *b
		done.Row, done.Others = 0, slices.Clone(b.Others)
		slices.SortFunc(done.Others, func(a, b wire.Applied) int { return cmp.Compare(a.DO.UnixMilli(), b.DO.UnixMilli()) })
		return []wire.Body{&done}
	case *wire.ZonesObjects:
		entries = b.Entries
	case *wire.ZoneEntries:
		entries = b.Entries
	default:
		return []wire.Body{b}
	}
	for i := range entries {
		all = append(all, &wire.EnterLocation{Entry: entries[i]})
	}
	return all
}
