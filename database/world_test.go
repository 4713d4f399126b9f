package database

import (
	"context"
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/internal/class/evolve"
	"github.com/otpd/otpd/internal/test/scenario"
	"github.com/otpd/otpd/wire"
)

// fieldDecl declares a state field; def is the text of its declared default, "" for none.
func fieldDecl(t testing.TB, name, typ, keywords, def string) decl.Field {
	t.Helper()
	ty, err := fields.ParseType(typ)
	require.NoError(t, err, typ)
	k, err := fields.ParseKeyword(keywords)
	require.NoError(t, err, keywords)
	d := decl.Field{Name: name, Kind: do.FieldState, Keywords: k, Type: ty}
	if def != "" {
		d.Default, err = ty.ParseText(def)
		require.NoError(t, err, def)
	}
	return d
}

// tavern is the schema of most scenarios.
func tavern(t testing.TB) []decl.Class {
	return []decl.Class{
		{Name: "Account", Fields: []decl.Field{
			fieldDecl(t, "Login", "string", "db unique", ""),
			fieldDecl(t, "Avatar", "id", "db", ""),
		}},
		{Name: "Avatar", Fields: []decl.Field{
			fieldDecl(t, "Name", "string(max 24)", "required db broadcast", ""),
			fieldDecl(t, "HP", "int16(0..100)", "required db broadcast", "100"),
			fieldDecl(t, "Gold", "int64", "db", ""),
			fieldDecl(t, "Team", "string", "db index", ""),
			fieldDecl(t, "Pos", "{X float32, Y float32}", "ram broadcast", ""),
			fieldDecl(t, "Mood", "int8", "ram", ""),
			fieldDecl(t, "Hat", "int8", "db", ""),
			fieldDecl(t, "Coat", "int8", "db", ""),
			{Name: "Look", Kind: do.FieldMolecular, Parts: []string{"Coat", "Hat"}},
		}},
		{Name: "Tree", Fields: []decl.Field{fieldDecl(t, "Height", "int8", "ram", "")}},
	}
}

// schemas are what scenarios offer by name.
func schemas(t testing.TB) map[string][]decl.Class {
	small := tavern(t)[:1]
	grown := tavern(t)
	grown[1].Fields = append(grown[1].Fields, fieldDecl(t, "Born", "time", "db", ""))
	grown = append(grown, decl.Class{Name: "Pet", Fields: []decl.Field{fieldDecl(t, "Name", "string", "db", "")}})
	wrong := tavern(t)
	wrong[1].Fields[1] = fieldDecl(t, "HP", "string", "required db broadcast", "")
	guild := []decl.Class{{Name: "Guild", Fields: []decl.Field{fieldDecl(t, "Name", "string", "db unique", "")}}}
	clash := []decl.Class{{Name: "Cat", Fields: small[0].Fields}, {Name: "CAT", Fields: small[0].Fields}}
	return map[string][]decl.Class{
		"clash": clash, "tavern": tavern(t), "small": small, "grown": grown, "wrong": wrong, "guild": guild,
	}
}

// schemaTexts are more of them.
var schemaTexts = map[string]string{
	"empty":      "",
	"hero":       "dclass Hero { int32 Gold db; int32 XP db; };",
	"goldless":   "dclass Hero { //! gone;\n int32 XP db; int32 Level db; };",
	"renamed":    `dclass Hero { int32 Coins db /*3 was="Gold" */; int32 XP db; };`,
	"stepped":    "dclass Hero { int32 Gold db; int32 XP db; }; /*3 step 1; */",
	"otherguild": "dclass Guild { int32 Name db; };",
	"roster":     "dclass Hero { string(0-8) Name db unique nocase; string Guild db index; };",
	"ladder":     "dclass Hero { string(0-8) Name db unique nocase; string Guild db index; int32 Seat = 7 db unique; };",
}

func parsed(t testing.TB, text string) *do.Schema {
	t.Helper()
	s, err := do.ParseSchema([]byte(text))
	require.NoError(t, err, text)
	return s
}

// schemaNamed returns one of schemas or schemaTexts, or nil.
func schemaNamed(t testing.TB, name string) *do.Schema {
	if text, ok := schemaTexts[name]; ok {
		return parsed(t, text)
	}
	if decls, ok := schemas(t)[name]; ok {
		return schemaOf(t, decls)
	}
	return nil
}

func schemaOf(t testing.TB, decls []decl.Class) *do.Schema {
	t.Helper()
	s, err := evolve.NewSchema(decls, nil)
	require.NoError(t, err)
	return s
}

// stage is a State with a backend in memory, driven by a scenario.
type stage struct {
	t       testing.TB
	world   *scenario.World
	lines   scenario.Transcript
	state   *State
	mem     *Memory
	replica *Memory
	out     wire.Outbox
	now     int64
	work    map[uint32]Work         // taken, not run yet
	done    map[uint32]wire.Message // its outcome has not come yet
	order   []uint32
}

func newStage(t testing.TB) *stage {
	// Printed with what the schema becomes at the end, so that names are there from the beginning.
	world := scenario.NewWorld(schemaOf(t, schemas(t)["grown"]))
	s := &stage{t: t, world: world, mem: NewMemory(), work: make(map[uint32]Work), done: make(map[uint32]wire.Message)}
	s.lines.Printer = world.Printer
	return s
}

// run is one command of a scenario.
//
//	start workers=2 batch=3 waiting=9 schema=tavern manual   a State that knows the schema; without: none
//	start schema=roster names=ladder replace                 the scenario has the names of another schema than grown
//	dbcreate avatar1 class=Avatar from=ai1 Name=Flippy
//	dbget avatar1 Name HP from=ai1
//	dbset avatar1 from=ai1 epoch=1 row=2 Gold=8       and below it: if Gold=7 / empty Team / delete Name
//	dbdelete avatar1 from=ai1 epoch=1
//	dbfind Avatar Team=red limit=2 from=ai1
//	dblist Avatar limit=2 after=avatar1 from=ai1
//	transact trade from=ai1, and below it: part avatar1 row=2 Gold=3 / if Gold=4 / empty Team
//	together from=state1, and below it: set avatar1 row=2 epoch=1 Gold=3 / create avatar2 class=Avatar / delete avatar3 / put / erase
//	commit trade from=state1 epoch=1, with the same below it, or with what together has
//	outcome trade from=ai1
//	wait 5s   time passes
//	schemaget from=ai1 / offer grown from=ai1 [standby] / offer raw=garbage from=ai1
//	begin     a Tick: the work that it makes is printed and taken
//	end 3     the work of that number is run
//	do 3      the same, but its outcome comes with end
//	refuse 3 ReadOnly class=Avatar text=why   the same, but each of its operations has that outcome; with results=0 none has any
//	counters / schema / replacement   what the State reports
//	run       begin and end until there is nothing to do
//	refusing  what is told of a database that takes no writes
//	replica / promote   a replica stops following, and later takes the place of the database
//	readonly / full   from now on no write is taken, until back
//	away / back / raise 1 (the epoch of a partition) / other grown (somebody else changes the schema record)
//	send avatar1 getall  a message that is not for a database
func (s *stage) run(cmd scenario.Command) (string, error) {
	err := s.command(&cmd)
	s.flush()
	return s.lines.Take(), err
}

func (s *stage) command(cmd *scenario.Command) error {
	switch cmd.Name {
	case "start":
		return s.start(cmd)
	case "begin":
		s.begin()
		return nil
	case "end":
		n, err := strconv.ParseUint(cmd.Word(0), 10, 32)
		if err != nil {
			return err
		}
		return s.end(uint32(n))
	case "do":
		n, err := strconv.ParseUint(cmd.Word(0), 10, 32)
		if err == nil {
			w := s.work[uint32(n)]
			s.done[uint32(n)] = w.Run(context.Background(), s.mem)
		}
		return err
	case "refuse":
		return s.refuse(cmd)
	case "refusing":
		c := s.state.Counters()
		s.lines.Line(strings.TrimSpace(c.Refusing.Name() + " " + c.Reason))
		return nil
	case "counters":
		c := s.state.Counters()
		s.lines.Line(fmt.Sprintf("waiting=%d underway=%d lag=%v errors=%d %q away=%t %q",
			c.Waiting, c.UnderWay, time.Duration(c.Lag).Round(time.Millisecond), c.Errors, c.LastError, c.Away, c.Reason))
		return nil
	case "schema":
		s.lines.Line(strings.Join(strings.Fields(string(s.state.Schema().Text())), " "))
		return nil
	case "replacement":
		if r := s.state.Replacement(); r != nil {
			s.lines.Line("start over: " + r.Difference)
		}
		return nil
	case "run":
		return s.all()
	case "away":
		s.mem.Fail(fmt.Errorf("%w: pulled the plug", ErrUnavailable))
		return nil
	case "back":
		s.mem.Fail(nil)
		s.mem.Refuse(nil)
		return nil
	case "replica":
		s.replica = s.mem.Snapshot()
		return nil
	case "promote":
		s.mem.Restore(s.replica)
		return nil
	case "readonly":
		s.mem.Refuse(fmt.Errorf("%w: it follows another", ErrReadOnly))
		return nil
	case "full":
		s.mem.Refuse(fmt.Errorf("%w: no space left", ErrFull))
		return nil
	case "locked":
		s.mem.Refuse(ErrLocked)
		return nil
	case "wait":
		d, err := time.ParseDuration(cmd.Word(0))
		s.now += int64(d)
		return err
	case "raise":
		n, err := strconv.ParseUint(cmd.Word(0), 10, 16)
		if err != nil {
			return err
		}
		epoch, err := s.mem.RaiseEpoch(context.Background(), []do.Partition{do.Partition(n)})
		s.lines.Line(fmt.Sprintf("epoch %d", epoch))
		return err
	case "other":
		record, err := s.mem.Schema(context.Background())
		if err == nil {
			_, err = s.mem.SetSchema(context.Background(), record.Version, schemaNamed(s.t, cmd.Word(0)))
		}
		return err
	}
	m, err := s.message(cmd)
	if err != nil {
		return err
	}
	return s.step(m)
}

func (s *stage) start(cmd *scenario.Command) error {
	cfg := Config{Partitions: 4, Manual: cmd.Has("manual"), Replace: cmd.Has("replace")}
	if name, ok := cmd.Get("names"); ok {
		s.world = scenario.NewWorld(schemaNamed(s.t, name))
		s.lines.Printer = s.world.Printer
	}
	for name, v := range map[string]*int{"workers": &cfg.Workers, "batch": &cfg.Batch, "waiting": &cfg.Waiting} {
		if text, ok := cmd.Get(name); ok {
			*v, _ = strconv.Atoi(text)
		}
	}
	var err error
	if s.state, err = New(cfg); err != nil {
		return err
	}
	if name, ok := cmd.Get("schema"); ok {
		if _, err := s.mem.SetSchema(context.Background(), 0, schemaNamed(s.t, name)); err != nil {
			return err
		}
		s.begin()
		return s.end(1)
	}
	s.state.Start(&s.out)
	return nil
}

// message is a request.
func (s *stage) message(cmd *scenario.Command) (m wire.Message, err error) {
	from, _ := cmd.Get("from")
	if m.From, err = s.world.Channel(from); err != nil {
		return m, err
	}
	m.To = []do.Channel{service}
	context := uint32(s.number(cmd, "context", 1))
	id := s.world.ID(cmd.Word(0))
	switch cmd.Name {
	case "dbcreate":
		m.Body, err = s.create(cmd, context, id)
	case "dbget":
		m.Body, err = s.get(cmd, context, id)
	case "dbset":
		m.Body, err = s.set(cmd, context, id)
	case "dbdelete":
		m.Body = &wire.DBDelete{Context: context, DO: id, Epoch: uint32(s.number(cmd, "epoch", 0))}
	case "dbfind":
		m.Body, err = s.find(cmd, context)
	case "dblist":
		b := &wire.DBList{Context: context, Class: 99, Limit: uint32(s.number(cmd, "limit", 0))}
		if class, err := s.world.Class(cmd.Word(0)); err == nil {
			b.Class = class.Number()
		}
		if after, ok := cmd.Get("after"); ok {
			b.After = s.world.ID(after)
		}
		b.Order, err = s.orderOf(cmd, cmd.Word(0))
		m.Body = b
	case "dbselect":
		m.Body, err = s.query(cmd, context)
	case "transact":
		m.Body, err = s.transact(cmd, context, id)
	case "together":
		m.Body, err = s.together(cmd, context)
	case "commit":
		m.Body, err = s.commit(cmd, context, id)
	case "outcome":
		m.Body = &wire.DBOutcome{Context: context, Tx: id}
	case "schemaget":
		m.Body = &wire.SchemaGet{Context: context}
	case "offer":
		text := []byte(cmd.Word(0))
		if schema := schemaNamed(s.t, cmd.Word(0)); schema != nil {
			text = schema.Text()
		}
		if cmd.Has("standby") {
			text = append([]byte(wire.StandbyOffer), text...)
		}
		m.Body = &wire.SchemaSet{Context: context, Text: text}
	case "send":
		m.Body = &wire.GetAll{Context: context, DO: id}
	default:
		return m, fmt.Errorf("no command %q", cmd.Name)
	}
	return m, err
}

func (s *stage) number(cmd *scenario.Command, key string, otherwise uint64) uint64 {
	text, ok := cmd.Get(key)
	if !ok {
		return otherwise
	}
	n, err := strconv.ParseUint(text, 10, 64)
	require.NoError(s.t, err, key)
	return n
}

// reserved are the keys of commands that are no fields.
var reserved = []string{"group", "from", "context", "class", "epoch", "row", "limit", "after", "by", "behind", "unset"}

func (s *stage) create(cmd *scenario.Command, context uint32, id do.ID) (wire.Body, error) {
	name, _ := cmd.Get("class")
	number := uint32(99)
	class, err := s.world.Class(name)
	if err != nil {
		return &wire.DBCreate{Context: context, DO: id, Class: number}, nil
	}
	s.world.Is(id, class)
	m, err := s.world.Fields(class, cmd, reserved...)
	return &wire.DBCreate{Context: context, DO: id, Class: class.Number(), Fields: m}, err
}

// classOf is the class that the scenario told of, else Avatar.
func (s *stage) classOf(id do.ID) *do.Class {
	if c, err := s.world.ClassOf(id); err == nil {
		return c
	}
	return s.world.Schema.Class("Avatar")
}

func (s *stage) get(cmd *scenario.Command, context uint32, id do.ID) (wire.Body, error) {
	numbers, err := s.numbers(s.classOf(id), cmd.Words()[1:])
	return &wire.DBGet{Context: context, DO: id, Fields: numbers}, err
}

func (s *stage) numbers(class *do.Class, names []string) (numbers []fields.Number, err error) {
	for _, name := range names {
		n, err := s.world.Number(class, name)
		if err != nil {
			return nil, err
		}
		numbers = append(numbers, n)
	}
	return numbers, nil
}

func (s *stage) set(cmd *scenario.Command, context uint32, id do.ID) (wire.Body, error) {
	class := s.classOf(id)
	b := &wire.DBSet{Context: context, DO: id, Epoch: uint32(s.number(cmd, "epoch", 0)), Row: s.number(cmd, "row", 0)}
	var err error
	if b.Fields, err = s.world.Fields(class, cmd, reserved...); err != nil {
		return nil, err
	}
	for i := range cmd.Sub {
		sub := &cmd.Sub[i]
		switch sub.Name {
		case "if":
			b.Expect, err = s.world.Fields(class, sub)
		case "empty":
			b.Absent, err = s.numbers(class, sub.Words())
		case "delete":
			b.Delete, err = s.numbers(class, sub.Words())
		default:
			err = fmt.Errorf("no condition %q", sub.Name)
		}
		if err != nil {
			return nil, err
		}
	}
	return b, nil
}

func (s *stage) transact(cmd *scenario.Command, context uint32, id do.ID) (b *wire.DBTransact, err error) {
	b = &wire.DBTransact{Context: context, Tx: id}
	for i := range cmd.Sub {
		sub := &cmd.Sub[i]
		if sub.Name == "part" {
			b.Parts = append(b.Parts, wire.DBPart{DO: s.world.ID(sub.Word(0)), Row: s.number(sub, "row", 0)})
		}
		p := &b.Parts[len(b.Parts)-1]
		class := s.classOf(p.DO)
		switch sub.Name {
		case "part":
			p.Fields, err = s.world.Fields(class, sub, reserved...)
		case "if":
			p.Expect, err = s.world.Fields(class, sub)
		case "empty":
			p.Absent, err = s.numbers(class, sub.Words())
		default:
			err = fmt.Errorf("no condition %q", sub.Name)
		}
		if err != nil {
			return nil, err
		}
	}
	return b, nil
}

func (s *stage) commit(cmd *scenario.Command, context uint32, tx do.ID) (wire.Body, error) {
	writer, err := s.world.Channel("ai1")
	require.NoError(s.t, err)
	b := &wire.DBCommit{Context: context, Tx: tx, Writer: writer}
	if len(cmd.Sub) > 0 && cmd.Sub[0].Name == "set" {
		all, err := s.together(cmd, context)
		require.NoError(s.t, err)
		b.Writes = all.Writes
		return b, nil
	}
	asked, err := s.transact(cmd, context, tx)
	require.NoError(s.t, err)
	b.Parts = asked.Parts
	b.Epochs = slices.Repeat([]uint32{uint32(s.number(cmd, "epoch", 0))}, int(s.number(cmd, "epochs", uint64(len(b.Parts)))))
	return b, nil
}

func (s *stage) together(cmd *scenario.Command, context uint32) (b *wire.DBWriteAll, err error) {
	b = &wire.DBWriteAll{Context: context}
	for i := range cmd.Sub {
		sub := &cmd.Sub[i]
		w := wire.DBWrite{DO: s.world.ID(sub.Word(0)), Epoch: uint32(s.number(sub, "epoch", 0)), Row: s.number(sub, "row", 0)}
		class := s.classOf(w.DO)
		w.Class = class.Number()
		if name, ok := sub.Get("class"); ok {
			if w.Class = wire.AnyClass; s.world.Schema.Class(name) != nil {
				w.Class = s.world.Schema.Class(name).Number()
			}
		}
		if name, ok := sub.Get("unset"); ok {
			if w.Delete, err = s.numbers(class, []string{name}); err != nil {
				return nil, err
			}
		}
		w.Group = s.number(sub, "group", 0)
		for kind := wire.DBWriteSet; kind <= wire.DBWriteEnsure; kind++ {
			if kind.String() == sub.Name {
				w.Kind = kind
			}
		}
		if w.Fields, err = s.world.Fields(class, sub, reserved...); err != nil {
			return nil, err
		}
		b.Writes = append(b.Writes, w)
	}
	return b, nil
}

func (s *stage) find(cmd *scenario.Command, context uint32) (wire.Body, error) {
	b := &wire.DBFind{Context: context, Class: 99, Limit: uint32(s.number(cmd, "limit", 0))}
	if after, ok := cmd.Get("after"); ok {
		b.After = s.world.ID(after)
	}
	class, err := s.world.Class(cmd.Word(0))
	if err != nil {
		return b, nil
	}
	b.Class = class.Number()
	if b.Order, err = s.orderOf(cmd, cmd.Word(0)); err != nil {
		return nil, err
	}
	m, err := s.world.Fields(class, cmd, reserved...)
	it := m.Iter()
	it.Next()
	b.Field, b.Value = it.Number(), it.Value()
	return b, err
}

// orderOf is the order of a find or list: by=Team, desc; behind=red is the value of the last object of the page before, and
// raw=01 the same in hexadecimal. Each then=Name adds a field.
func (s *stage) orderOf(cmd *scenario.Command, name string) ([]wire.DBOrder, error) {
	by, ok := cmd.Get("by")
	if !ok {
		return nil, nil
	}
	class, err := s.world.Class(name)
	if err != nil {
		return nil, nil // a class that is not there
	}
	o := wire.DBOrder{Field: 9999, Desc: cmd.Has("desc")}
	f := class.FieldByName(by)
	if f != nil {
		o.Field = f.Number
	}
	if text, ok := cmd.Get("behind"); ok && f != nil {
		if o.Value, err = f.Type.ParseText(strconv.Quote(text)); err != nil {
			o.Value, err = f.Type.ParseText(text)
		}
	}
	if text, ok := cmd.Get("raw"); ok {
		o.Value, err = hex.DecodeString(text)
	}
	list := []wire.DBOrder{o}
	for _, a := range cmd.Args {
		if a.Key == "then" {
			list = append(list, wire.DBOrder{Field: class.FieldByName(a.Value).Number})
		}
	}
	if cmd.Has("twice") {
		list = append(list, o)
	}
	return list, err
}

// step gives the State a message.
func (s *stage) step(m wire.Message) error {
	before := len(s.out.Messages)
	err := s.state.Step(m, &s.out)
	if err != nil {
		require.LessOrEqual(s.t, len(s.out.Messages)-before, 1, "a refusal is one answer")
		if len(s.out.Messages) > before {
			return nil // it is printed
		}
	}
	return err
}

func (s *stage) flush() {
	for _, m := range s.out.Messages {
		s.lines.Add(m)
	}
	s.out.Reset()
}

// begin lets the State make work, and prints it.
func (s *stage) begin() {
	s.now++
	require.NoError(s.t, s.state.Step(wire.Message{Body: &wire.Tick{Unix: s.now}}, &s.out))
	for _, w := range s.state.Work() {
		s.flush()
		s.lines.Line(fmt.Sprintf("backend: %d: %s", w.Number, s.describe(&w)))
		s.work[w.Number] = w
		s.order = append(s.order, w.Number)
	}
}

func (s *stage) describe(w *Work) string {
	switch w.Kind {
	case WorkReadSchema:
		return "read schema"
	case WorkProbe:
		return "probe"
	case WorkWriteSchema:
		return fmt.Sprintf("write schema over version %d", w.Expect)
	}
	var ops []string
	for i := range w.Ops {
		op := &w.Ops[i]
		about := s.world.Printer.Names[op.ID]
		if op.Class != nil && op.ID.IsZero() {
			about = op.Class.Name()
		}
		for _, p := range op.Parts {
			about += fmt.Sprintf(" (%s %s epoch=%d)", p.Kind, s.world.Printer.Names[p.ID], p.Epoch)
		}
		ops = append(ops, op.Kind.String()+" "+strings.TrimSpace(about))
	}
	return strings.Join(ops, ", ")
}

// end runs work that begin took. Its outcome travels as bytes, as in a recording.
func (s *stage) end(n uint32) error {
	w, ok := s.work[n]
	if !ok {
		return s.step(wire.Message{Body: &wire.DBWorked{Work: n}})
	}
	delete(s.work, n)
	s.order = slices.DeleteFunc(s.order, func(o uint32) bool { return o == n })
	m, done := s.done[n]
	if !done {
		m = w.Run(context.Background(), s.mem)
	}
	delete(s.done, n)
	m.To = []do.Channel{service}
	decoded, err := wire.DecodeMessage(wire.AppendMessage(nil, &m))
	if err != nil {
		return err
	}
	return s.step(decoded)
}

// refuse ends work that begin took, as if the backend had refused each of its operations.
func (s *stage) refuse(cmd *scenario.Command) error {
	number, err := strconv.ParseUint(cmd.Word(0), 10, 32)
	if err != nil {
		return err
	}
	n := uint32(number)
	worked := &wire.DBWorked{Work: n, Results: make([]wire.DBResult, s.number(cmd, "results", uint64(len(s.work[n].Ops))))}
	for i := range worked.Results {
		r := &worked.Results[i]
		r.Class, r.Code = wire.AnyClass, codeNamed(cmd.Word(1))
		r.Text, _ = cmd.Get("text")
		if name, ok := cmd.Get("class"); ok {
			class, err := s.world.Class(name)
			if err != nil {
				return err
			}
			r.Class = class.Number()
		}
		if name, ok := cmd.Get("at"); ok { // one of a group
			r.Rows = []wire.DBRow{{DO: s.world.ID(name)}}
		}
	}
	delete(s.work, n)
	s.order = slices.DeleteFunc(s.order, func(o uint32) bool { return o == n })
	return s.step(wire.Message{To: []do.Channel{service}, Body: worked})
}

func codeNamed(name string) wire.Code {
	for _, c := range wire.Codes() {
		if c.Name() == name {
			return c
		}
	}
	return wire.CodeUnknown
}

// all runs until there is nothing to do, but asks a database that is away only once.
func (s *stage) all() error {
	for {
		s.begin()
		if len(s.order) == 0 {
			return nil
		}
		for len(s.order) > 0 {
			if err := s.end(s.order[0]); err != nil {
				return err
			}
			s.flush()
		}
		if s.state.away {
			return nil
		}
	}
}

// query parses dbselect Avatar count keyed rank=avatar1 by=Team, and below it: where Name ge B.
func (s *stage) query(cmd *scenario.Command, context uint32) (b *wire.DBSelect, err error) {
	rank, _ := cmd.Get("rank")
	b = &wire.DBSelect{Context: context, Class: 99, Count: cmd.Has("count"), Keyed: cmd.Has("keyed"), Rank: s.world.ID(rank)}
	class, err := s.world.Class(cmd.Word(0))
	if err != nil {
		return b, nil
	}
	b.Class = class.Number()
	for _, sub := range cmd.Sub {
		c := wire.DBCondition{Is: wire.Comparison(slices.Index([]string{"", "eq", "lt", "le", "gt", "ge", "prefix"}, sub.Word(1)))}
		if c.Field, c.Value, err = s.world.Value(class, scenario.Arg{Key: sub.Word(0), Value: sub.Word(2)}); err != nil {
			return nil, err
		}
		b.Where = append(b.Where, c)
	}
	b.Order, err = s.orderOf(cmd, cmd.Word(0))
	return b, err
}
