package stateserver

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/internal/test/scenario"
	"github.com/otpd/otpd/wire"
)

func TestStoredScenarios(t *testing.T) {
	scenario.Run(t, "testdata/stored/*.txt", func(t *testing.T) func(scenario.Command) (string, error) { return newStoredStage(t).run })
}

// storedStage is a stage for longer stories. Its database has rows, and answers by itself. So do its AIs: they run the hooks of zones, say
// their last words, and pass on ZonePaged. A story delays those messages whose answers it wants to give itself, or later.
//
// Besides the commands of a stage there are:
//
//	shards 0,1 2            start state1 and state2 with these partitions. Further arguments are those of state
//	row chest class=Chest at=#1/5 parent Gold=3    store a row. With many=N, that many. place=TEXT stands for at
//	mark #1/5 / tombstone chest / norow chest      store that a zone is generated, or that an object is deleted; remove a row
//	endless #1/5            the zone has more rows than any limit
//	schema file=stored/x.dc version=2 unannounced
//	delay DBSelect ZoneState / resume              messages of these types are not answered; now they are
//	db next / db late       do the oldest request; do all, and keep their answers until resume
//	db failed Away of=chest text=why / db lost     refuse the oldest request, or drop it. With done it is carried out all the same
//	outage / outage over    the database role tells all States that the database is away, or back
//	journal failed / journal works                 the daemon's journal fails, or is written again
//	holdzones #1 zones=5,6 ahead from=agent1 / holdzones clan keep from=ai1 / awaitrows chest all from=ai1
//	hook #1 at=#1/5 generated from=ai1             a bundle with the step that answers the zone's newest Turn, or turn=N
//	pass 3s                 give the Ticks that the States ask for within that time
//	mute Update / unmute Update / observe          what is printed
//	rows / status / kept / inspect chest           print the database, the counters, what is under way, and one object
type storedStage struct {
	*stage
	db      shelf
	delayed []string         // types of messages
	muted   []string         // the same
	forAIs  []wire.Message   // unanswered
	late    []wire.Message   // answers of the database that are on their way
	turns   map[do.ID]uint32 // the newest of each zone
}

func newStoredStage(t *testing.T) *storedStage {
	s := &storedStage{
		stage: newStage(t), db: shelf{rows: map[do.ID]wire.DBObject{}, outcomes: map[do.ID]bool{}}, turns: map[do.ID]uint32{},
		muted: []string{"WakeChildren", "AddRanges", "AddChannels", "RemoveChannels", "LocationAck", "AskLastWord"},
	}
	s.now = time.Hour
	record := s.net.Print
	s.net.Print = func(m wire.Message) {
		s.notice(m)
		record(m)
	}
	return s
}

func bodyName(b wire.Body) string { return reflect.TypeOf(b).Elem().Name() }

// notice names the ids that a State has made up, and keeps what an AI has to answer.
func (s *storedStage) notice(m wire.Message) {
	names := s.world.Printer.Names
	nameMarks := func(writes []wire.DBWrite) {
		for _, w := range writes {
			if place := placeOfRow(wire.DBObject{Fields: w.Fields}); names[w.DO] == "" && place != "" {
				s.markID(place)
			}
		}
	}
	switch b := m.Body.(type) {
	case *wire.DBWriteAll:
		nameMarks(b.Writes)
	case *wire.Vote:
		nameMarks(b.Writes)
	case *wire.DBCommit:
		nameMarks(b.Writes)
		names[b.Tx] = cmp.Or(names[b.Tx], fmt.Sprint("tx", b.Context))
	case *wire.ZoneState:
		if s.markID(b.At.String()); b.Turn != 0 {
			s.turns[b.DO], s.forAIs = b.Turn, append(s.forAIs, m)
		}
	case *wire.AskLastWord, *wire.ZonePaged:
		if m.To[0].Kind == do.KindAI {
			s.forAIs = append(s.forAIs, m)
		}
	}
}

// markID returns the id of the mark of a zone, or of a tombstone, and gives it a name.
func (s *storedStage) markID(place string) do.ID {
	parent, _, _ := strings.Cut(strings.TrimPrefix(place, deleted), "/")
	of, _ := do.ParseID(parent)
	id := wire.MarkID(of, place)
	s.world.Printer.Names[id] = "<" + s.withNames(place) + ">"
	return id
}

var idText = regexp.MustCompile(`[0-9a-f]{8}-[0-9a-f-]{27}`)

func (s *storedStage) withNames(text string) string {
	return idText.ReplaceAllStringFunc(text, func(match string) string {
		id, _ := do.ParseID(match)
		return cmp.Or(s.world.Printer.Names[id], match)
	})
}

func (s *storedStage) run(cmd scenario.Command) (string, error) {
	err := s.do(&cmd)
	s.settle()
	for i := range 4 {
		if m := s.net.Member(fmt.Sprint("state", i+1)); m != nil {
			for _, err := range m.Errors {
				if !errors.As(err, new(*Refusal)) || errors.Is(err, ErrLost) { // the others have their answers
					s.out.Line(m.Name + " logs: " + err.Error())
				}
			}
			m.Errors = nil
		}
	}
	text := s.out.Take()
	if s.sent = nil; cmd.Has("quietly") {
		return "", err
	}
	return s.shorten(s.withNames(text)), err
}

var selectLine = regexp.MustCompile(`^(.*: DBSelect) \w+ where=\[\S+ (.*?)\](?: order=.*\])?( after=\S+)? limit=.*`)

// shorten leaves out the muted messages, and has one line for the queries for all classes in a place.
func (s *storedStage) shorten(text string) string {
	var lines []string
	for line := range strings.Lines(text) {
		_, body, _ := strings.Cut(strings.TrimSpace(line), ": ")
		kind, _, _ := strings.Cut(body, " ")
		if kind == "DBSelect" {
			line = selectLine.ReplaceAllString(line, "$1 $2$3")
		}
		if repeats := kind == "DBSelect" && len(lines) > 0 && lines[len(lines)-1] == line; !repeats && !slices.Contains(s.muted, kind) {
			lines = append(lines, line)
		}
	}
	return strings.Join(lines, "")
}

// settle has the database and the AIs answer until nothing is left but what is delayed.
func (s *storedStage) settle() {
	take := func(list *[]wire.Message) (m wire.Message, ok bool) {
		i := slices.IndexFunc(*list, func(m wire.Message) bool { return !slices.Contains(s.delayed, bodyName(m.Body)) })
		if i < 0 {
			return m, false
		}
		m, *list = (*list)[i], slices.Delete(slices.Clone(*list), i, i+1)
		return m, true
	}
	for range 2000 {
		if m, ok := take(&s.asked); ok {
			s.net.Send(s.fromDatabase(m))
		} else if m, ok := take(&s.forAIs); ok {
			s.net.Send(s.fromAI(m))
		} else {
			return
		}
	}
	s.t.Fatal("the States never stop asking")
}

func (s *storedStage) fromDatabase(request wire.Message) wire.Message {
	return wire.Message{To: []do.Channel{request.From}, From: database, Body: s.db.answer(request.Body)}
}

func (s *storedStage) fromAI(m wire.Message) wire.Message {
	to, body := do.ID{}, m.Body
	switch b := m.Body.(type) {
	case *wire.ZonePaged:
		to = b.At.Parent
	case *wire.AskLastWord:
		to, body = b.DO, &wire.LastWord{DO: b.DO, Version: b.Version}
	case *wire.ZoneState:
		to, body = b.At.Parent, &wire.Bundle{DO: b.At.Parent, Ops: []wire.Op{s.zoneStep(b.At, b.Turn, b.Phase == wire.ZoneGenerating)}}
	}
	return wire.Message{To: []do.Channel{do.ObjectChannel(to)}, From: m.To[0], Body: body}
}

func (s *storedStage) zoneStep(at do.Location, turn uint32, generated bool) wire.Op {
	op := wire.Op{Kind: wire.OpZone, DO: s.markID(at.String()), Location: at, Had: turn, Class: wire.AnyClass}
	if generated {
		op.Class = s.world.Schema.Class(decl.PlaceMark).Number()
	}
	return op
}

func (s *storedStage) do(cmd *scenario.Command) error {
	switch cmd.Name {
	case "shards":
		return s.shards(cmd)
	case "row", "mark", "tombstone":
		return s.store(cmd)
	case "norow":
		delete(s.db.rows, s.world.ID(cmd.Word(0)))
	case "endless":
		at, err := s.world.Location(cmd.Word(0))
		s.db.endless = at.String()
		return err
	case "schema":
		return s.changeSchema(cmd)
	case "delay":
		s.delayed = cmd.Words()
	case "resume":
		late := s.late
		s.delayed, s.late = nil, nil
		for _, m := range late {
			s.net.Send(m)
		}
	case "db":
		return s.database(cmd)
	case "outage":
		var news wire.Body = &wire.Failed{Code: wire.CodeAway}
		if cmd.Has("over") {
			news = &wire.Done{}
		}
		s.net.Send(wire.Message{To: []do.Channel{do.Control(do.RoleStateServer)}, From: database, Body: news})
	case "journal":
		s.net.Give(wire.Message{Body: &wire.JournalIs{Failed: cmd.Has("failed")}})
	case "holdzones", "awaitrows", "hook":
		return s.request(cmd)
	case "pass":
		return s.pass(cmd)
	case "mute":
		s.muted = append(s.muted, cmd.Words()...)
	case "unmute":
		s.muted = slices.DeleteFunc(s.muted, cmd.Has)
	case "observe":
		s.states[0].Observe(setPrinter{stage: s.stage})
	case "rows", "status", "kept", "inspect":
		s.show(cmd)
	default:
		return s.stage.do(cmd)
	}
	return nil
}

func (s *storedStage) shards(cmd *scenario.Command) error {
	s.db.schema = wire.SchemaRecord{Version: 1, Text: s.world.Schema.Text()}
	options := slices.DeleteFunc(slices.Clone(cmd.Args), func(a scenario.Arg) bool { return a.Key == "" })
	for i, partitions := range cmd.Words() {
		args := []scenario.Arg{{Value: fmt.Sprint("state", i+1)}, {Key: "partitions", Value: partitions}, {Value: "database"}}
		if err := s.state(&scenario.Command{Args: append(args, options...)}); err != nil {
			return err
		}
		s.db.schema.Partitions += uint16(len(s.states[i].cfg.Partitions))
	}
	s.db.schema.Partitions-- // partition 0 is not counted
	s.net.Give(wire.Message{Body: &wire.Tick{Unix: int64(s.now)}})
	if len(s.delayed) == 0 && len(s.db.rows) == 0 { // else the story is about the start
		s.settle()
		s.out.Take()
	}
	return nil
}

func (s *storedStage) store(cmd *scenario.Command) error {
	if cmd.Name != "row" {
		place := deleted + s.world.ID(cmd.Word(0)).String()
		if cmd.Name == "mark" {
			at, _ := s.world.Location(cmd.Word(0))
			place = at.String()
		}
		id := s.markID(place)
		s.db.rows[id] = wire.DBObject{
			DO: id, Class: s.world.Schema.Class(decl.PlaceMark).Number(), Row: 1,
			Fields: fields.MapOf(placePair(place)),
		}
		return nil
	}
	name, _ := cmd.Get("class")
	c, err := s.world.Class(name)
	if err != nil {
		return err
	}
	row := wire.DBObject{DO: s.world.ID(cmd.Word(0)), Class: c.Number(), Row: uint64(cmp.Or(numberArg(cmd, "row"), 1))}
	if row.Fields, err = s.world.Fields(c, cmd, "class", "at", "place", "many", "row"); err != nil {
		return err
	}
	place, _ := cmd.Get("place")
	if text, ok := cmd.Get("at"); ok {
		at, err := s.world.Location(text)
		if err != nil {
			return err
		}
		place = at.String() + place
	}
	if place != "" {
		row.Fields = fields.Merge(row.Fields, fields.MapOf(placePair(place)))
	}
	if cmd.Has("parent") {
		row.Fields = fields.Merge(row.Fields, fields.MapOf(isParent))
	}
	s.world.Is(row.DO, c)
	s.db.rows[row.DO] = row
	for i := 1; i < numberArg(cmd, "many"); i++ {
		row.DO = do.NewID(row.DO.Partition(), 0, uint64(i))
		s.db.rows[row.DO] = row
	}
	return nil
}

// numberArg returns the value of a key, or 0.
func numberArg(cmd *scenario.Command, key string) int {
	text, _ := cmd.Get(key)
	n, _ := strconv.Atoi(text)
	return n
}

func (s *storedStage) changeSchema(cmd *scenario.Command) error {
	record, err := s.record(cmd)
	if text, ok := cmd.Get("text"); ok {
		record.Text = []byte(text)
	}
	record.Partitions = s.db.schema.Partitions
	if s.db.schema = *record; !cmd.Has("unannounced") {
		s.net.Send(wire.Message{To: []do.Channel{do.Control(do.RoleStateServer)}, From: database, Body: record})
	}
	return err
}

func (s *storedStage) database(cmd *scenario.Command) error {
	switch verb := cmd.Word(0); {
	case len(s.asked) == 0 || !slices.Contains([]string{"next", "late", "failed", "lost"}, verb):
		return s.stage.db(cmd)
	case verb == "late":
		for _, m := range s.asked {
			s.late = append(s.late, s.fromDatabase(m))
		}
		s.asked = nil
		return nil
	}
	request := s.asked[0]
	if s.asked = s.asked[1:]; cmd.Has("done") {
		s.db.answer(request.Body)
	}
	switch cmd.Word(0) {
	case "next":
		s.net.Send(s.fromDatabase(request))
	case "failed":
		of, _ := cmd.Get("of")
		f := &wire.Failed{Context: request.Body.Facts().Context, Of: request.Body.Type(), DO: s.world.ID(of), Code: codeOf(cmd.Word(1))}
		f.Text, _ = cmd.Get("text")
		if cmd.Has("norole") {
			f.Text = wire.NoDatabaseRole
		}
		s.net.Send(wire.Message{To: []do.Channel{request.From}, From: database, Body: f})
	}
	return nil
}

func (s *storedStage) request(cmd *scenario.Command) error {
	bundle := *cmd
	bundle.Name = "bundle"
	m, _, err := s.world.Request(&bundle)
	if err != nil {
		return err
	}
	switch b := m.Body.(*wire.Bundle); cmd.Name {
	case "holdzones":
		hold := &wire.HoldZones{Parent: b.DO, Ahead: cmd.Has("ahead")}
		if cmd.Has("keep") {
			hold.Why = wire.ForPlayer
		}
		if text, ok := cmd.Get("zones"); ok {
			hold.Zones, err = s.world.Zones(text)
		}
		if cmd.Has("neighbor") {
			hold.Why = wire.ForNeighbor
		}
		m.Body = hold
	case "awaitrows":
		ask := &wire.AwaitRows{Context: b.Context, DO: b.DO, All: cmd.Has("all")}
		if cmd.Has("changed") {
			ask.Changed = []do.ID{b.DO}
		}
		m.Body = ask
	default:
		text, _ := cmd.Get("at")
		at, _ := s.world.Location(text)
		zone := s.markID(at.String())
		b.Ops = append(b.Ops, s.zoneStep(at, cmp.Or(uint32(numberArg(cmd, "turn")), s.turns[zone]), cmd.Has("generated")))
		s.forAIs = slices.DeleteFunc(s.forAIs, func(m wire.Message) bool { return m.Body.Facts().DO == zone })
	}
	s.net.Send(m)
	return err
}

func (s *storedStage) pass(cmd *scenario.Command) error {
	d, err := time.ParseDuration(cmd.Word(0))
	for until := s.now + d; s.now < until; s.settle() {
		next := until
		for _, st := range s.states {
			if at := time.Duration(st.Next()); at != 0 {
				next = min(next, max(at, s.now+time.Millisecond))
			}
		}
		s.now = next
		s.net.Give(wire.Message{Body: &wire.Tick{Unix: int64(s.now)}})
	}
	return err
}

func (s *storedStage) show(cmd *scenario.Command) {
	p := s.world.Printer
	if cmd.Name == "rows" {
		for _, id := range sortedIDs(s.db.rows) {
			row := s.db.rows[id]
			s.out.Line(strings.TrimPrefix(p.Body(&row), "DBObject "))
		}
		return
	}
	for _, st := range s.states {
		line, id := p.Names[st.cfg.Instance]+" has", s.world.ID(cmd.Word(0))
		switch cmd.Name {
		case "inspect":
			if o, ok := st.Object(id); ok {
				s.out.Line(fmt.Sprintf("%s %s unsaved=%t children=%d", line, cmd.Word(0), o.Unsaved(), st.ChildCount(id)))
			}
		case "kept":
			for _, img := range st.Images().All().Images {
				for _, m := range img.Open {
					s.out.Line(line + " for " + cmp.Or(p.Names[img.Entry.DO], img.Entry.DO.String()) + " (" + p.Body(m.Body) + ")")
				}
			}
		default:
			counters := reflect.ValueOf(st.Counters())
			for _, name := range cmd.Words() {
				line += fmt.Sprintf(" %s=%v", name, counters.FieldByName(name))
			}
			if next := st.Next(); next != 0 {
				line += fmt.Sprint(" next=", max(0, time.Duration(next)-s.now))
			}
			s.out.Line(fmt.Sprintf("%s idle=%t", line, st.Idle()))
		}
	}
}

// setPrinter is an Observer that prints the sets.
type setPrinter struct{ stage *stage }

func (p setPrinter) Set(o Object, set fields.Map, by do.Channel) {
	printer := p.stage.world.Printer
	p.stage.out.Line("observed from " + printer.Channel(by) + ": " + printer.Body(&wire.SetFields{DO: o.ID(), Fields: set}))
}

func (setPrinter) Begin(wire.Message, *wire.Outbox)     {}
func (setPrinter) End()                                 {}
func (setPrinter) Handle(do.Channel, wire.Body)         {}
func (setPrinter) Move(Object, do.Location, do.Channel) {}
func (setPrinter) Give(Object, do.Channel, do.Channel)  {}
func (setPrinter) Add(Object, do.Location, do.Channel)  {}
func (setPrinter) Remove(Object, do.Channel)            {}
