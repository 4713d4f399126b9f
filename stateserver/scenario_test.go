package stateserver

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/test/scenario"
	"github.com/otpd/otpd/messagedirector"
	"github.com/otpd/otpd/wire"
)

func TestScenarios(t *testing.T) {
	scenario.Run(t, "testdata/*.txt", inBothLayouts)
}

// stage is what a scenario plays on: States on a net, and a database that answers when it is told to.
type stage struct {
	t      *testing.T
	world  *scenario.World
	net    *scenario.Net
	out    scenario.Transcript
	states []*State
	all    map[string]*follower // the same by name
	now    time.Duration
	asked  []wire.Message              // of the database, unanswered
	words  map[do.ID]*wire.AskLastWord // of AIs, unanswered
	whoHas wire.Message                // the newest question who has a role
	parts  []string                    // the parts that coordinate has named; the index + 1 is the context
	sent   []wire.Message              // by the States, since the last command
}

func newStage(t *testing.T) *stage {
	s := &stage{t: t, world: scenario.NewWorld(readSchema(t, "testdata/world.dc")), net: &scenario.Net{}, all: make(map[string]*follower), words: map[do.ID]*wire.AskLastWord{}}
	s.out.Printer = s.world.Printer
	s.net.Print = func(m wire.Message) {
		s.nameTransaction(m.Body)
		s.out.Add(m)
		s.sent = append(s.sent, m)
		switch b := m.Body.(type) {
		case *wire.AskLastWord:
			s.words[b.DO] = b
		case *wire.TakeRole:
			s.whoHas = m
		}
		if slices.Contains(m.To, do.Control(do.RoleDatabase)) {
			s.asked = append(s.asked, m)
		}
	}
	return s
}

func readSchema(t testing.TB, path string) *do.Schema {
	t.Helper()
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	schema, err := do.ParseSchema(text)
	require.NoError(t, err)
	return schema
}

func (s *stage) run(cmd scenario.Command) (string, error) {
	err := s.do(&cmd)
	text := s.out.Take()
	if cmd.Has("quietly") {
		text = ""
	}
	return text, err
}

func (s *stage) do(cmd *scenario.Command) error {
	switch cmd.Name {
	case "classes": // classes zones.dc, before all else
		s.world = scenario.NewWorld(readSchema(s.t, "testdata/"+cmd.Word(0)))
		s.out.Printer = s.world.Printer
		return nil
	case "depends": // see layout
		return nil
	case "state":
		return s.state(cmd)
	case "place":
		p, _ := cmd.Get("partition")
		n, err := strconv.Atoi(p)
		for _, name := range cmd.Words() {
			s.world.Place(name, do.Partition(n))
		}
		return err
	case "tick":
		return s.tick(cmd)
	case "versions":
		s.world.Printer.Versions = cmd.Has("on")
		return nil
	case "dump":
		s.dump()
		return nil
	case "linklost":
		lost := &wire.LinkLost{Dead: cmd.Has("dead")}
		if p, ok := cmd.Get("partition"); ok {
			n, err := strconv.Atoi(p)
			if err != nil {
				return err
			}
			lost.Hosts = []do.Range{do.PartitionRange(do.KindObject, do.Partition(n))}
		}
		if cmd.Has("database") {
			lost.Alone = []do.Channel{database}
		}
		s.net.Give(wire.Message{Body: lost})
		return nil
	case "kill":
		self := do.ControlOf(do.RoleStateServer, s.world.ID(cmd.Word(0)))
		s.states = slices.DeleteFunc(s.states, func(st *State) bool { return st.Channel() == self })
		if cmd.Has("unheard") {
			s.net.Remove(s.net.Member(cmd.Word(0)))
		} else {
			s.net.Kill(s.net.Member(cmd.Word(0)))
		}
		return nil
	case "succeed": // another State goes on in the place of one, as after a move to another node
		f := s.all[cmd.Word(0)]
		f.succeeds = true
		s.states[slices.Index(s.states, f.first)] = f.second
		s.net.Give(wire.Message{Body: &wire.Tick{Unix: int64(s.now)}})
		return nil
	case "restart":
		return s.restart(cmd.Has("killed"))
	case "lastword":
		return s.lastWord(cmd)
	case "nobody": // answers the question who has a role
		answer, ok := messagedirector.Nobody(&s.whoHas)
		if !ok {
			return errors.New("nobody asked")
		}
		s.net.Send(answer)
		return nil
	case "db":
		return s.db(cmd)
	case "schema":
		return s.schema(cmd)
	case "prepare", "decide":
		return s.coordinate(cmd)
	case "transact":
		return s.transact(cmd)
	}
	if s.net.Command(cmd) {
		return nil
	}
	m, ok, err := s.world.Request(cmd)
	if !ok {
		return fmt.Errorf("no command %q", cmd.Name)
	}
	if err == nil {
		s.net.Send(m)
	}
	return err
}

// state starts a State: state state1 partitions=1,2 epoch=1 database show.
func (s *stage) state(cmd *scenario.Command) error {
	name := cmd.Word(0)
	cfg := Config{Instance: s.world.ID(name), Epoch: 1, Schema: s.world.Schema, NoDatabase: !cmd.Has("database")}
	if cmd.Has("noschema") {
		cfg.Schema = nil
	}
	parts, _ := cmd.Get("partitions")
	for p := range strings.SplitSeq(parts, ",") {
		n, err := strconv.Atoi(p)
		if err != nil {
			return err
		}
		cfg.Partitions = append(cfg.Partitions, do.Partition(n))
	}
	if e, ok := cmd.Get("epoch"); ok {
		n, err := strconv.Atoi(e)
		if err != nil {
			return err
		}
		cfg.Epoch = uint32(n)
	}
	if d, ok := cmd.Get("idle"); ok {
		if cfg.IdleUnload, _ = time.ParseDuration(d); cfg.IdleUnload <= 0 {
			return fmt.Errorf("idle=%s", d)
		}
	}
	if n, ok := cmd.Get("commits"); ok {
		if cfg.MaxCommits, _ = strconv.Atoi(n); cfg.MaxCommits <= 0 {
			return fmt.Errorf("commits=%s", n)
		}
	}
	cfg.MaxParked = numberArg(cmd, "parked")
	st, err := New(cfg)
	if err != nil {
		return err
	}
	s.states = append(s.states, st)
	s.all[name] = follow(s.t, st)
	s.net.Add(name, punctual{s.all[name], s}, st.Start)
	if !cmd.Has("show") {
		s.out.Take()
	}
	return nil
}

// restart ends all States, and has others go on with what is left: restart killed.
func (s *stage) restart(killed bool) error {
	remains, old := Remains{}, s.states
	for _, st := range old {
		remains.Add(st.Images().All())
		for _, name := range []string{"state1", "state2", "state3"} {
			if m := s.net.Member(name); m != nil {
				s.net.Remove(m)
			}
		}
	}
	all, err := remains.Asleep(s.world.Schema, killed)
	if err != nil {
		return err
	}
	s.states, s.asked = nil, nil
	for i, st := range old {
		cfg := st.cfg
		cfg.Epoch++
		next, err := New(cfg)
		if err != nil {
			return err
		}
		s.states = append(s.states, next)
		s.net.Add(fmt.Sprint("state", i+1), punctual{follow(s.t, next), s}, next.Start)
	}
	s.out.Take()
	s.net.Give(wire.Message{Body: &wire.Tick{Unix: int64(s.now)}})
	for _, st := range s.states {
		mine := *all
		mine.Images = slices.DeleteFunc(slices.Clone(all.Images), func(img wire.Image) bool { return !st.mine(img.Entry.DO) })
		s.net.Send(wire.Message{To: []do.Channel{st.self}, Body: &mine})
	}
	return nil
}

// punctual fails the test when a Tick does what Next did not announce: a Server would have slept through it. The State has a follower.
type punctual struct {
	*follower
	stage *stage
}

func (p punctual) Step(m wire.Message, out *wire.Outbox) error {
	if p.succeeds {
		return p.follower.Step(m, out)
	}
	next, sent := p.first.Next(), len(out.Messages)
	err := p.follower.Step(m, out)
	if tick, ok := m.Body.(*wire.Tick); ok && len(out.Messages) > sent && (next == 0 || next > tick.Unix) {
		p.stage.t.Errorf("a tick at %v does what was announced for %v: %v", tick.Unix, next, out.Messages[sent].Body)
	}
	return err
}

func (s *stage) tick(cmd *scenario.Command) error {
	d, err := time.ParseDuration(cmd.Word(0))
	if err != nil {
		return err
	}
	s.now += d
	s.net.Give(wire.Message{Body: &wire.Tick{Unix: int64(s.now)}})
	return nil
}

// coordinate is what a coordinator in a State that is not there says about one object of a DBTransact:
// prepare avatar1 tx=trade by=ai1 Gold=3 / decide avatar1 tx=trade committed row=7.
func (s *stage) coordinate(cmd *scenario.Command) error {
	id := s.world.ID(cmd.Word(0))
	tx, _ := cmd.Get("tx")
	if !slices.Contains(s.parts, tx+" "+cmd.Word(0)) {
		s.parts = append(s.parts, tx+" "+cmd.Word(0))
	}
	context := uint32(slices.Index(s.parts, tx+" "+cmd.Word(0)) + 1)
	m := wire.Message{To: []do.Channel{do.ObjectChannel(id)}, From: do.ControlOf(do.RoleStateServer, s.world.ID("state9"))}
	if cmd.Name == "decide" {
		b := &wire.Decision{Context: context, DO: id, Committed: cmd.Has("committed")}
		if row, ok := cmd.Get("row"); ok {
			n, _ := strconv.ParseUint(row, 10, 64)
			b.Rows = []wire.DBRow{{DO: id, Row: n}}
		}
		m.Body = b
		s.net.Send(m)
		return nil
	}
	by, _ := cmd.Get("by")
	from, err := s.world.Channel(by)
	if err != nil {
		return err
	}
	part, err := s.part(cmd)
	m.Body = &wire.Prepare{Context: context, Writer: from, Bundle: wire.Bundle{DO: id}, Parts: []wire.DBPart{part}, Tx: s.world.ID(tx), Recorded: true}
	s.net.Send(m)
	return err
}

func (s *stage) part(cmd *scenario.Command) (part wire.DBPart, err error) {
	part.DO = s.world.ID(cmd.Word(0))
	if c, unknown := s.world.ClassOf(part.DO); unknown == nil {
		part.Fields, err = s.world.Fields(c, cmd, "tx", "by")
	}
	return part, err
}

// transact is what the database role passes on: transact trade from=ai1, and below it: part avatar1 Gold=3.
// Rows are inserted and removed as in a bundle.
func (s *stage) transact(cmd *scenario.Command) error {
	b := &wire.DBTransact{Context: 1, Tx: s.world.ID(cmd.Word(0))}
	for i := range cmd.Sub {
		if cmd.Sub[i].Name != "part" {
			row, err := s.world.Row(&cmd.Sub[i])
			if err != nil {
				return err
			}
			b.Rows = append(b.Rows, row)
			continue
		}

		part, err := s.part(&cmd.Sub[i])
		if err != nil {
			return err
		}
		b.Parts = append(b.Parts, part)
	}
	by, _ := cmd.Get("from")
	from, err := s.world.Channel(by)
	s.net.Send(wire.Message{To: []do.Channel{do.ObjectChannel(b.Parts[0].DO)}, From: from, Body: b})
	return err
}

// lastWord is what an AI says that was asked for it: lastword avatar1 from=ai1, or of an earlier life.
func (s *stage) lastWord(cmd *scenario.Command) error {
	id := s.world.ID(cmd.Word(0))
	asked := s.words[id]
	if asked == nil {
		return fmt.Errorf("nobody asked for it")
	}
	by, _ := cmd.Get("from")
	from, err := s.world.Channel(by)
	if err != nil {
		return err
	}
	b := &wire.LastWord{DO: id, Version: asked.Version}
	if cmd.Has("earlier") {
		b.Version.Inc--
	}
	s.net.Send(wire.Message{To: []do.Channel{do.ObjectChannel(id)}, From: from, Body: b})
	return nil
}

// db answers the oldest question to the database: db object class=Avatar row=1 Name=Flippy / db done row=2 / db failed Away text=why /
// db refused DBError avatar1 has=3 row=2 / db schema version=1 file=world.dc. db wentback is no answer.
func (s *stage) db(cmd *scenario.Command) error {
	if cmd.Word(0) == "wentback" {
		s.net.Send(wire.Message{To: []do.Channel{do.Control(do.RoleStateServer)}, From: database, Body: &wire.DBWentBack{}})
		return nil
	}
	if len(s.asked) == 0 {
		return fmt.Errorf("the database was asked nothing")
	}
	asked := s.asked[0]
	s.asked = s.asked[1:]
	answer := wire.Message{To: []do.Channel{asked.From}, From: do.Control(do.RoleDatabase)}
	row, _ := cmd.Get("row")
	n, _ := strconv.ParseUint(row, 10, 64)
	switch cmd.Word(0) {
	case "lost":
		return nil
	case "object":
		get, ok := asked.Body.(*wire.DBGet)
		if !ok {
			return fmt.Errorf("the database was asked %v", asked.Body)
		}
		name, _ := cmd.Get("class")
		c, err := s.world.Class(name)
		if err != nil {
			return err
		}
		s.world.Is(get.DO, c)
		m, err := s.world.Fields(c, cmd, "class", "row")
		if err != nil {
			return err
		}
		answer.Body = &wire.DBObject{Context: get.Context, DO: get.DO, Class: c.Number(), Row: n, Fields: m}
	case "done":
		switch b := asked.Body.(type) {
		case *wire.DBSet:
			answer.Body = &wire.Done{Context: b.Context, Of: b.Type(), DO: b.DO, Row: n}
		case *wire.DBDelete:
			answer.Body = &wire.Done{Context: b.Context, Of: b.Type(), DO: b.DO, Row: n}
		case *wire.DBCommit:
			committed := &wire.DBCommitted{Context: b.Context}
			for _, id := range rowsOf(b) {
				committed.Rows = append(committed.Rows, wire.DBRow{DO: id, Row: n})
			}
			answer.Body = committed
		case *wire.DBWriteAll:
			written := &wire.DBWritten{Context: b.Context, Rows: slices.Repeat([]uint64{n}, len(b.Writes))}
			if of, ok := cmd.Get("lost"); ok {
				text, _ := cmd.Get("text")
				written.Lost = []wire.DBLost{{DO: s.world.ID(of), Code: wire.CodeValue, Text: text}}
			}
			answer.Body = written
		default:
			return fmt.Errorf("the database was asked %v", asked.Body)
		}
	case "refused": // the group with one object; the others are written
		b, id := asked.Body.(*wire.DBWriteAll), s.world.ID(cmd.Word(2))
		at := slices.IndexFunc(b.Writes, func(w wire.DBWrite) bool { return w.DO == id })
		has, _ := cmd.Get("has")
		version, _ := strconv.ParseUint(has, 10, 64)
		answer.Body = &wire.DBWritten{Context: b.Context, Rows: slices.Repeat([]uint64{n}, len(b.Writes)), Refused: []wire.DBRefusal{
			{Group: b.Writes[at].Group, DO: id, Row: version, Code: codeOf(cmd.Word(1))},
		}}
	case "decided":
		b, ok := asked.Body.(*wire.DBOutcome)
		if !ok {
			return fmt.Errorf("the database was asked %v", asked.Body)
		}
		answer.Body = &wire.DBDecided{Context: b.Context, Tx: b.Tx, Committed: cmd.Has("committed")}
	case "failed":
		text, _ := cmd.Get("text")
		f := &wire.Failed{Of: asked.Body.Type(), Code: codeOf(cmd.Word(1)), Text: text}
		switch b := asked.Body.(type) {
		case *wire.DBSet:
			f.Context, f.DO = b.Context, b.DO
		case *wire.DBGet:
			f.Context, f.DO = b.Context, b.DO
		case *wire.DBDelete:
			f.Context, f.DO = b.Context, b.DO
		case *wire.DBOutcome:
			f.Context, f.DO = b.Context, b.Tx
		case *wire.DBWriteAll, *wire.DBCommit:
			f.Context = b.Facts().Context
			if of, ok := cmd.Get("of"); ok {
				f.DO = s.world.ID(of)
			}
		}
		answer.Body = f
	case "schema":
		return s.answerSchema(cmd, asked, answer)
	}
	s.net.Send(answer)
	return nil
}

func (s *stage) answerSchema(cmd *scenario.Command, asked, answer wire.Message) error {
	get, ok := asked.Body.(*wire.SchemaGet)
	if !ok {
		return fmt.Errorf("the database was asked %v", asked.Body)
	}
	rec, err := s.record(cmd)
	rec.Context = get.Context
	answer.Body = rec
	s.net.Send(answer)
	return err
}

func (s *stage) record(cmd *scenario.Command) (*wire.SchemaRecord, error) {
	rec := &wire.SchemaRecord{}
	if file, ok := cmd.Get("file"); ok {
		schema := readSchema(s.t, "testdata/"+file)
		rec.Text = schema.Text()
		s.world.Schema, s.world.Printer.Schema = schema, schema
	}
	v, _ := cmd.Get("version")
	n, err := strconv.Atoi(v)
	rec.Version = uint32(n)
	return rec, err
}

// schema announces one: schema version=2 file=world2.dc.
func (s *stage) schema(cmd *scenario.Command) error {
	rec, err := s.record(cmd)
	s.net.Send(wire.Message{To: []do.Channel{do.Control(do.RoleStateServer)}, From: do.Control(do.RoleDatabase), Body: rec})
	return err
}

func codeOf(name string) wire.Code {
	for c := range wire.Code(64) {
		if c.Name() == name {
			return c
		}
	}
	return wire.CodeUnknown
}

// dump prints what is in memory, by name.
func (s *stage) dump() {
	var lines []string
	for _, st := range s.states {
		st.Scan(func(o Scanned) {
			e := wire.EnterAI{Entry: wire.Entry{
				DO: o.ID, Class: o.Class.Number(), Version: o.Version, Location: o.Location, AI: o.AI, Owner: o.Owner, Fields: o.Fields,
			}}
			line := strings.TrimPrefix(s.world.Printer.Body(&e), "EnterAI ")
			if !o.Entered && !o.Location.IsZero() {
				line += " waits"
			}
			lines = append(lines, line)
		})
	}
	slices.Sort(lines)
	for _, l := range lines {
		s.out.Line(l)
	}
}

// fieldsOf is a set of one field.
func fieldsOf(f *do.Field, text string) fields.Map {
	v, err := f.Type.ParseText(text)
	if err != nil {
		panic(err)
	}
	return fields.MapOf(fields.Pair{Number: f.Number, Value: v})
}

// nameTransaction gives the outcome records of bundles short names.
func (s *stage) nameTransaction(b wire.Body) {
	if p, ok := b.(*wire.Prepare); ok && !p.Tx.IsZero() && s.world.Printer.Names[p.Tx] == "" {
		s.world.Printer.Names[p.Tx] = fmt.Sprint("tx", p.Context)
	}
}

// rowsOf returns the objects whose rows a transaction writes.
func rowsOf(b *wire.DBCommit) (ids []do.ID) {
	for _, w := range b.Writes {
		ids = append(ids, w.DO)
	}
	for _, p := range b.Parts {
		ids = append(ids, p.DO)
	}
	return ids
}
