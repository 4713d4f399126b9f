package aicore

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/test/coretest"
	"github.com/otpd/otpd/wire"
)

// playStates stands for the cluster in a scenario. A write has its place among the changes of its objects from the moment it is sent,
// whenever the scenario answers it.
type playStates struct {
	p         *play
	truth     map[do.ID]*playTruth
	open      []*playRequest
	byContext map[uint32]*playRequest
}

// playTruth is what a State has of an object.
type playTruth struct {
	n       uint32 // the last version that was given out
	at      do.Location
	movedAt uint32
	values  map[fields.Number]playValue
}

type playValue struct {
	n     uint32
	value []byte // nil: unset
}

func (x *playTruth) set(n uint32, f fields.Number, value []byte) {
	if x.values == nil {
		x.values = map[fields.Number]playValue{}
	}
	if n >= x.values[f].n {
		x.values[f] = playValue{n, bytes.Clone(value)}
	}
}

func (x *playTruth) fields() fields.Map {
	var pairs []fields.Pair
	for _, f := range slices.Sorted(maps.Keys(x.values)) {
		if v := x.values[f].value; v != nil {
			pairs = append(pairs, fields.Pair{Number: f, Value: v})
		}
	}
	return fields.MapOf(pairs...)
}

// playRequest is a message that wants an answer.
type playRequest struct {
	number   int
	to       string
	body     wire.Body
	write    *wire.Bundle // the same as a bundle; nil: it is no write
	inTick   bool
	versions []uint32 // of each op's object after it
	refused  bool
}

func (s *playStates) command(verb string, args []string, options map[string]string) {
	p := s.p
	switch verb {
	case "accept": // RECIPIENT[.N] ... [order=late]: its first or Nth open request; late: after all that has happened since it was sent
		for _, to := range args {
			if r := s.request(to); r != nil {
				if options["order"] == "late" {
					s.stamp(r)
				}
				s.answer(r, wire.CodeOK)
			}
		}
	case "refuse": // RECIPIENT[.N] CODE
		if r := s.request(args[0]); r != nil {
			s.answer(r, p.code(args[1]))
		}
	case "update": // OBJECT FIELD=NUMBER, by somebody else
		for field, value := range options {
			n, _ := strconv.Atoi(value)
			s.update(p.id(args[0]), field, n)
		}
	case "deleted": // OBJECT, by somebody else
		p.deleted(p.id(args[0]))
	case "leaves": // OBJECT, for another AI and owner
		s.handOver(p.id(args[0]))
		p.step(&wire.ChangingOwner{DO: p.id(args[0]), Old: p.a.Channel()})
	case "replaced": // OBJECT: it gets another AI, and stays here
		s.handOver(p.id(args[0]))
	case "enters": // OBJECT, with its values from before the open writes
		s.enter(args[0], p.location("street"))
	case "lose": // OBJECT: the link to its partition, with the open requests
		partition := p.id(args[0]).Partition()
		s.open = slices.DeleteFunc(s.open, func(r *playRequest) bool { return p.ids[r.to].Partition() == partition })
		p.step(&wire.LinkLost{Hosts: []do.Range{do.PartitionRange(do.KindObject, partition)}})
	default:
		require.Fail(p.t, "unknown command", "%s: %s", p.pos, verb)
	}
}

func (p *play) code(name string) wire.Code {
	i := slices.IndexFunc(wire.Codes(), func(c wire.Code) bool { return strings.EqualFold(strings.ReplaceAll(c.Name(), "_", ""), name) })
	require.GreaterOrEqual(p.t, i, 0, "%s: no code %s", p.pos, name)
	return wire.Codes()[i]
}

func (s *playStates) entry(id do.ID, n uint32) wire.Entry {
	a := s.p.a
	return wire.Entry{
		DO: id, Class: s.p.class.Number(), Version: do.Version{Inc: 1, N: n}, Location: s.truth[id].at,
		AI: a.Channel(), Owner: a.Channel(), Fields: s.truth[id].fields(),
	}
}

// enter gives an object to the AI. The entry is older than any open write of it.
func (s *playStates) enter(name string, at do.Location) {
	p, id := s.p, s.p.id(name)
	if s.truth[id] == nil {
		s.truth[id] = &playTruth{n: 1, at: at}
		for it := coretest.Values(p.t, p.class, "Gold", 0, "HP", 0, "Luck", 7).Iter(); it.Next(); {
			s.truth[id].set(1, it.Number(), it.Value())
		}
	}
	e := s.entry(id, 1)
	p.step(&wire.EnterAI{Entry: e}, &wire.EnterOwner{Entry: e})
	p.pawns[name] = p.a.Find(id).(*PawnAI)
	p.pawns[name].name = name
}

func (s *playStates) handOver(id do.ID) {
	s.p.step(&wire.ChangingAI{DO: id, Old: s.p.a.Channel(), New: do.AI(do.NewID(1, 1, 98))})
}

func (s *playStates) update(id do.ID, field string, value any) {
	p, truth := s.p, s.truth[id]
	truth.n++
	if f := p.class.FieldByName(field); f.Stored() {
		truth.set(truth.n, f.Number, coretest.Encode(p.t, value))
	}
	p.from(playSession, &wire.Update{DO: id, Version: do.Version{Inc: 1, N: truth.n}, Fields: coretest.Values(p.t, p.class, field, value)})
}

// receive prints what the AI has sent, and keeps the requests.
func (s *playStates) receive() {
	if s.p.aiTest == nil {
		return
	}
	for _, m := range s.p.sent() {
		each, inTick := m.Body.(*wire.SetEach)
		if !inTick {
			s.note(m.To[0], &playRequest{body: m.Body})
			continue
		}
		for _, set := range each.Sets {
			s.note(do.ObjectChannel(set.DO), &playRequest{body: set.Alone(m.From).Body, inTick: true})
		}
	}
}

func (s *playStates) note(to do.Channel, r *playRequest) {
	r.to, r.write = cmp.Or(s.p.names[to.ID.String()], "cluster"), asBundle(r.body)
	line := "to " + r.to + ": " + s.describe(r)
	if context := r.body.Facts().Asked(); context != 0 {
		r.number = len(s.byContext) + 1
		s.byContext[context], s.open = r, append(s.open, r)
		s.stamp(r)
		line = fmt.Sprintf("[%d] %s", r.number, line)
	}
	s.p.out = append(s.p.out, line)
}

// stamp puts a write behind all earlier changes of its objects.
func (s *playStates) stamp(r *playRequest) {
	if r.versions = nil; r.write == nil {
		return
	}
	for _, op := range r.write.Ops {
		truth := cmp.Or(s.truth[op.DO], new(playTruth))
		truth.n++
		r.versions = append(r.versions, truth.n)
	}
}

func asBundle(body wire.Body) *wire.Bundle {
	one := func(op wire.Op, durable bool) *wire.Bundle {
		return &wire.Bundle{DO: op.DO, Ops: []wire.Op{op}, Durable: durable}
	}
	switch b := body.(type) {
	case *wire.Bundle:
		return b
	case *wire.SetFields:
		return one(wire.Op{Kind: wire.OpSet, DO: b.DO, Fields: b.Fields}, b.Durable)
	case *wire.DeleteFields:
		return one(wire.Op{Kind: wire.OpUnset, DO: b.DO, Fields: nothing(b.Fields)}, b.Durable)
	case *wire.SetLocation:
		return one(wire.Op{Kind: wire.OpMove, DO: b.DO, Location: b.Location}, false)
	case *wire.DeleteRAM:
		return one(wire.Op{Kind: wire.OpDelete, DO: b.DO}, false)
	case *wire.Create:
		return one(wire.Op{Kind: wire.OpCreate, DO: b.DO, Location: b.Location, Fields: b.Fields}, false)
	}
	return nil
}

func (s *playStates) values(m fields.Map) string {
	var list []string
	for it := m.Iter(); it.Next(); {
		f := s.p.class.Field(it.Number())
		if f.Kind != do.FieldState || fields.IsNil(it.Value()) {
			list = append(list, f.Name)
		} else {
			list = append(list, f.Name+"="+string(f.Type.AppendText(nil, it.Value())))
		}
	}
	return strings.Join(list, " ")
}

func (s *playStates) describeReply(r *wire.CallReply) string {
	return strings.TrimSpace(fmt.Sprintf("reply to %s %s %s", s.p.callers[r.Context-1], r.Code.Name(), r.Text))
}

func (s *playStates) describe(r *playRequest) string {
	if reply, ok := r.body.(*wire.CallReply); ok {
		return s.describeReply(reply)
	} else if r.write == nil {
		return r.body.Type().String()
	}
	var parts []string
	for _, op := range r.write.Ops {
		parts = append(parts, s.describeOp(op))
	}
	for _, row := range r.write.Rows {
		parts = append(parts, map[wire.DBWriteKind]string{wire.DBWriteCreate: "insert ", wire.DBWriteDelete: "remove "}[row.Kind]+row.DO.String())
	}
	if r.write.Durable {
		parts = append(parts, "commit")
	}
	for _, e := range r.write.After {
		if earlier := s.byContext[e.Context]; earlier != nil {
			parts = append(parts, fmt.Sprintf("only if [%d]", earlier.number))
		} else {
			parts = append(parts, "behind "+e.DO.String())
		}
	}
	return strings.Join(parts, ", ")
}

func (s *playStates) describeOp(op wire.Op) string {
	switch op.Kind {
	case wire.OpSet:
		return fmt.Sprintf("set %s %s", op.DO, s.values(op.Fields))
	case wire.OpUnset:
		return fmt.Sprintf("unset %s %s", op.DO, s.values(op.Fields))
	case wire.OpMove:
		return fmt.Sprintf("move %s to %s", op.DO, op.Location)
	case wire.OpCreate:
		return fmt.Sprintf("create %s in %s %s", op.DO, op.Location, s.values(op.Fields))
	case wire.OpDelete:
		return fmt.Sprintf("delete %s", op.DO)
	}
	if op.Caller.IsZero() {
		return "not in an outage"
	}
	return s.describeReply(&op.Reply)
}

func (s *playStates) request(text string) *playRequest {
	to, nth, _ := strings.Cut(text, ".")
	n, _ := strconv.Atoi(nth)
	for _, r := range s.open {
		if r.to != to {
			continue
		}
		if n--; n <= 0 {
			return r
		}
	}
	s.p.wrong("no request to %s is open", text)
	return nil
}

// answer answers a request. A write that names a refused one is refused in any case.
func (s *playStates) answer(r *playRequest, code wire.Code) {
	p, facts, text := s.p, r.body.Facts(), ""
	s.open = slices.DeleteFunc(s.open, func(x *playRequest) bool { return x == r })
	if r.write != nil && slices.ContainsFunc(r.write.After, func(e wire.Earlier) bool { return e.Context != 0 && s.byContext[e.Context].refused }) {
		code, text = wire.CodeConflict, wire.EarlierRefused
	}
	if r.refused = code != wire.CodeOK; r.refused {
		p.say("< [%d] refused", r.number)
		p.step(&wire.Failed{Context: facts.Context, Of: r.body.Type(), DO: facts.DO, Code: code, Text: text})
		s.receive()
		return
	}
	p.say("< [%d] done", r.number)
	done := &wire.Done{Context: facts.Context, Of: r.body.Type(), DO: facts.DO}
	if r.write != nil {
		s.apply(r, done)
	} else if tx, ok := r.body.(*wire.DBTransact); ok {
		s.transact(tx)
	}
	switch {
	case r.inTick:
		p.step(&wire.DoneEach{Sets: []wire.SetDone{{Context: done.Context, Version: done.Version}}})
	case r.body.Type() == new(wire.GetAll).Type():
		p.step(&wire.GetAllResp{Context: facts.Context, Entry: s.entry(facts.DO, s.truth[facts.DO].n)})
	default:
		p.step(done)
	}
	s.receive()
}

// apply does a write, and adds the versions to its answer.
func (s *playStates) apply(r *playRequest, done *wire.Done) {
	for i, op := range r.write.Ops {
		truth, n := cmp.Or(s.truth[op.DO], new(playTruth)), r.versions[i]
		if (op.Kind == wire.OpMove || op.Kind == wire.OpCreate) && n > truth.movedAt {
			truth.at, truth.movedAt = op.Location, n
		}
		for it := op.Fields.Iter(); it.Next(); {
			switch f := s.p.class.Field(it.Number()); {
			case f.Kind == do.FieldMolecular:
				require.NoError(s.p.t, f.Split(it.Value(), func(part *do.Field, value []byte) { truth.set(n, part.Number, value) }))
			case op.Kind == wire.OpUnset:
				truth.set(n, f.Number, f.Default)
			case f.Stored():
				truth.set(n, f.Number, it.Value())
			}
		}
		if v := (do.Version{Inc: 1, N: n}); op.DO == done.DO {
			done.Version = v
		} else {
			done.Others = append(done.Others, wire.Applied{DO: op.DO, Version: v})
		}
	}
}

func (s *playStates) transact(tx *wire.DBTransact) {
	for _, part := range tx.Parts {
		truth := s.truth[part.DO]
		truth.n++
		for it := part.Fields.Iter(); it.Next(); {
			truth.set(truth.n, it.Number(), it.Value())
		}
	}
}
