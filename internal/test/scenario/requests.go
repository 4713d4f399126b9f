package scenario

import (
	"errors"
	"fmt"
	"reflect"
	"strconv"
	"strings"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/fieldset"
	"github.com/otpd/otpd/wire"
)

// Request returns the message of a command that is a request to a state server. ok is false for other commands. Every request
// has the arguments from=CHANNEL and context=N, which is 1 by default.
//
//	generate avatar1 class=Avatar at=street/20 ai=ai1 owner=client1 Name=Flippy HP=15
//	activate avatar1 class=Avatar at=street/20 HP=3
//	activated avatar1 / unload avatar1
//	set avatar1 HP=3 latest=7 durable had={HP:5}
//	unset avatar1 Nick
//	get avatar1 HP / getfields avatar1 HP Name / getall avatar1
//	move avatar1 to=street/21 / where avatar1
//	setai avatar1 ai=ai2 / setai avatar1 inherit / getai avatar1
//	setowner avatar1 owner=client1 / getowner avatar1 / owneraway avatar1 away
//	askheld avatar1 owner=client1 ai=ai1
//	takerole ai1 again / leaverole ai1 grace=30s / restai ai1 gone / wakeai ai1 / leavehook
//	delete avatar1 owned / deletedisk avatar1 / deletechildren street / deletezones street zones=20,21 / deleteai ai1 to=avatar1
//	count street zones=20,21 / childcount street / activezones street / getclass avatar1
//	query street zones=20,21 / ask street zones=20 dos=avatar1 asker=agent1 / children street
//	call avatar1 Buy {Item:"hat"} caller=client1 deadline=500ms
//	seteach avatar1 phase=2/10 (a part of 50 ms), and below it: set avatar1 HP=3 had={HP:5}, whose contexts count from 1
//	seteach avatar1 borrow=7 paced / seteach avatar1 report=3 / returnloan avatar1 loan=7 serial=3
//	step avatar1 at=street/20 life=2 n=1 serial=3 Turn=5
//	bundle avatar1 durable, and below it: set avatar1 HP=3 had={HP:5} / unset avatar1 Nick / move avatar1 to=street/20 /
//	  create avatar2 class=Avatar at=street/20 Name=Sam / delete avatar2 / reply client1 Buy {Paid:3} call=1 /
//	  insert letter1 class=Letter Gold=5 / remove letter1 row=1 / leave avatar1 /
//	  expect chest1 Gold had={Gold:5} parent=boat1 / know boat1 children zones=1,2
func (w *World) Request(cmd *Command) (m wire.Message, ok bool, err error) {
	kind := requests[cmd.Name]
	if kind == nil {
		return m, false, nil
	}
	if m.From, err = w.arg(cmd, "from"); err != nil {
		return m, true, err
	}
	m.Body = reflect.New(reflect.TypeOf(kind).Elem()).Interface().(wire.Body)
	if err = w.fill(m.Body, cmd); err == nil {
		err = w.complete(m.Body, cmd)
	}
	to := do.ObjectChannel(w.ID(cmd.Word(0)))
	switch b := m.Body.(type) {
	case *wire.RestAI, *wire.WakeAI, *wire.LeaveHook, *wire.HandsBack:
		to = do.Control(do.RoleStateServer)
	case *wire.AskHeld:
		if len(b.DOs) == 0 {
			to = do.Control(do.RoleStateServer)
		}
	case *wire.DeleteAIObjects:
		to = do.Control(do.RoleStateServer)
		if one, ok := cmd.Get("to"); ok {
			to = do.ObjectChannel(w.ID(one))
		}
	case *wire.Steps:
		to, err = w.step(b, cmd)
	case *wire.ReturnLoan:
		b.Serial = uint16(cmd.number("serial"))
	case *wire.AskEntries:
		to = do.ObjectChannel(b.DOs[0])
	}
	m.To = []do.Channel{to}
	return m, true, err
}

// requests are the messages of the commands. Their arguments are the members of the message, with their names: see fill.
var requests = map[string]wire.Body{
	"generate": &wire.Create{}, "activate": &wire.Activate{}, "activated": &wire.GetActivated{}, "unload": &wire.Unload{},
	"leavehook": &wire.LeaveHook{}, "step": &wire.Steps{}, "returnloan": &wire.ReturnLoan{},

	"delete": &wire.DeleteRAM{}, "deletedisk": &wire.DeleteDisk{}, "deletechildren": &wire.DeleteChildren{},
	"deletezones": &wire.DeleteZones{}, "deleteai": &wire.DeleteAIObjects{},
	"set": &wire.SetFields{}, "unset": &wire.DeleteFields{}, "bundle": &wire.Bundle{}, "seteach": &wire.SetEach{},
	"get": &wire.GetField{}, "getfields": &wire.GetFields{}, "getall": &wire.GetAll{}, "getclass": &wire.GetClass{},
	"move": &wire.SetLocation{}, "where": &wire.GetLocation{},
	"setai": &wire.SetAI{}, "getai": &wire.GetAI{}, "setowner": &wire.SetOwner{}, "getowner": &wire.GetOwner{}, "askheld": &wire.AskHeld{},
	"claim": &wire.ClaimObject{}, "passevents": &wire.PassEvents{}, "owneraway": &wire.OwnerAway{},
	"takerole": &wire.TakeRole{}, "leaverole": &wire.LeaveRole{}, "restai": &wire.RestAI{}, "wakeai": &wire.WakeAI{},
	"serveuberdog": &wire.ServeUberDOG{}, "unserved": &wire.Unserved{}, "call": &wire.Call{},
	"query": &wire.GetZonesObjects{}, "ask": &wire.AskEntries{}, "children": &wire.GetChildren{},
	"count": &wire.GetZonesCount{}, "childcount": &wire.GetChildCount{}, "activezones": &wire.GetActiveZones{},
	"askheldzones": &wire.AskHeldZones{}, "handsback": &wire.HandsBack{},
}

// fill sets the members of a message to the arguments with their names. The first word of a command is the object, or the AI if the message
// has no object.
func (w *World) fill(b wire.Body, cmd *Command) error {
	members := reflect.ValueOf(b).Elem()
	subject := cmd.Word(0)
	var errs []error
	for i := range members.NumField() {
		name := strings.ToLower(members.Type().Field(i).Name)
		text, given := cmd.Get(name)
		var err error
		switch m := members.Field(i).Addr().Interface().(type) {
		case *do.ID:
			*m, subject = w.ID(subject), ""
		case *do.Channel:
			if !given {
				text, subject = subject, ""
			}
			*m, err = w.Channel(text)
		case *do.Location:
			at, _ := cmd.Get("at")
			to, _ := cmd.Get("to")
			*m, err = w.Location(at + to)
		case *[]do.Zone:
			if given {
				*m, err = w.Zones(text)
			}
		case *[]do.ID:
			*m = w.IDs(text)
		case *bool:
			*m = cmd.Has(name)
		case *int64:
			if given {
				var d time.Duration
				d, err = time.ParseDuration(text)
				*m = int64(d)
			}
		case *wire.Phase:
			if given {
				_, err = fmt.Sscanf(text, "%d/%d", &m.Part, &m.Parts)
				m.Step = uint32(50*time.Millisecond) / uint32(max(m.Parts, 1))
			}
		case *uint64:
			*m, _ = strconv.ParseUint(text, 10, 64)
		case *uint32:
			n, _ := strconv.ParseUint(text, 10, 32)
			if *m = uint32(n); name == "context" && !given {
				*m = 1
			}
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// complete sets what has to do with fields.
func (w *World) complete(b wire.Body, cmd *Command) (err error) {
	switch b := b.(type) {
	case *wire.Create:
		return w.birth(b, cmd)
	case *wire.Activate:
		made := wire.Create(*b)
		err = w.birth(&made, cmd)
		*b = wire.Activate(made)
	case *wire.SetFields:
		if serial, ok := cmd.Get("latest"); ok {
			n, _ := strconv.ParseUint(serial, 10, 16)
			b.Serial = uint16(n)
		}
		b.Fields, b.Had, err = w.values(cmd, b.DO, "from", "context", "latest", "row", "had")
	case *wire.PassEvents:
		b.Fields, _, err = w.values(cmd, b.DO, "from", "caller")
	case *wire.DeleteFields:
		b.Fields, b.Had, err = w.numbers(cmd, b.DO)
	case *wire.GetFields:
		b.Fields, _, err = w.numbers(cmd, b.DO)
	case *wire.GetField:
		var all []fields.Number
		if all, _, err = w.numbers(cmd, b.DO); err == nil {
			b.Field = all[0]
		}
	case *wire.AskHeld:
		return w.askHeld(b, cmd)
	case *wire.Unserved:
		return w.unserved(b, cmd)
	case *wire.Call:
		return w.call(b, cmd)
	case *wire.SetEach:
		for i := range cmd.Sub {
			op, err := w.op(&cmd.Sub[i], do.ID{})
			if err != nil {
				return err
			}
			b.Sets = append(b.Sets, wire.Set{
				Context: uint32(i + 1), DO: op.DO, Fields: op.Fields, Had: op.Had,
				Borrow: cmd.number("borrow"), Paced: cmd.Has("paced"), Serial: uint16(cmd.number("report")),
			})
		}
	case *wire.Bundle:
		for i := range cmd.Sub {
			if sub := &cmd.Sub[i]; sub.Name == "after" {
				text, _ := sub.Get("context")
				context, err := strconv.ParseUint(text, 10, 32)
				if err != nil {
					return err
				}
				b.After = append(b.After, wire.Earlier{DO: w.ID(sub.Word(0)), Context: uint32(context)})
				continue
			}
			if sub := &cmd.Sub[i]; sub.Name == "insert" || sub.Name == "remove" || sub.Name == "erase" {
				row, err := w.Row(sub)
				if err != nil {
					return err
				}
				b.Rows = append(b.Rows, row)
				continue
			}
			if sub := &cmd.Sub[i]; sub.Name == "expect" || sub.Name == "know" {
				e, err := w.expected(sub)
				if err != nil {
					return err
				}
				b.Expect = append(b.Expect, e)
				continue
			}
			op, err := w.op(&cmd.Sub[i], b.DO)
			if err != nil {
				return err
			}
			b.Ops = append(b.Ops, op)
		}
	}
	return err
}

// askHeld is a question about one object for its owner, its AI, or both.
func (w *World) askHeld(b *wire.AskHeld, cmd *Command) (err error) {
	b.Owners = make([]do.Channel, 1)
	if b.Owners[0], err = w.arg(cmd, "owner"); err != nil {
		return err
	}
	if id := w.ID(cmd.Word(0)); !id.IsZero() {
		b.DOs = []do.ID{id}
	} else {
		b.DOs = nil
	}
	b.AI, err = w.arg(cmd, "ai")
	return err
}

func (w *World) arg(cmd *Command, key string) (do.Channel, error) {
	s, _ := cmd.Get(key)
	return w.Channel(s)
}

// birth sets the class and the fields of a new object. A test may use the number of a class that is not in the schema.
func (w *World) birth(b *wire.Create, cmd *Command) error {
	name, named := cmd.Get("class")
	if !named {
		b.Class = wire.AnyClass
		return nil
	}
	c := w.Schema.ByNumber(b.Class)
	if _, err := strconv.ParseUint(name, 10, 32); err != nil {
		if c, err = w.Class(name); err != nil {
			return err
		}
		b.Class = c.Number()
	}
	if c == nil {
		return nil
	}
	w.Is(b.DO, c)
	var err error
	b.Fields, err = w.Fields(c, cmd, "from", "context", "class", "at", "ai", "owner")
	return err
}

// values are the fields that a command sets, and the checksum of what they replace.
func (w *World) values(cmd *Command, id do.ID, except ...string) (set fields.Map, had uint32, err error) {
	c, err := w.ClassOf(id)
	if err != nil {
		return nil, 0, err
	}
	if set, err = w.Fields(c, cmd, except...); err != nil {
		return nil, 0, err
	}
	had, err = w.had(c, cmd, set)
	return set, had, err
}

// numbers are the fields that a command names, and the checksum of their values.
func (w *World) numbers(cmd *Command, id do.ID) (all []fields.Number, had uint32, err error) {
	c, err := w.ClassOf(id)
	if err != nil {
		return nil, 0, err
	}
	for _, name := range cmd.Words()[1:] {
		if name == "durable" {
			continue
		}
		n, err := w.Number(c, name)
		if err != nil {
			return nil, 0, err
		}
		all = append(all, n)
	}
	had, err = w.had(c, cmd, nils(all))
	return all, had, err
}

// had parses had={HP:5}: the checksum of the values that a set replaces. It is 0 if there is no such argument.
func (w *World) had(c *do.Class, cmd *Command, set fields.Map) (uint32, error) {
	text, ok := cmd.Get("had")
	if !ok {
		return 0, nil
	}
	known, err := parseCommand("had " + strings.Trim(text, "{}"))
	if err != nil {
		return 0, err
	}
	values := make(map[int][]byte)
	for _, a := range known.Args {
		name, value, _ := strings.Cut(a.Value, ":")
		n, v, err := w.Value(c, Arg{name, value})
		if err != nil {
			return 0, err
		}
		values[c.Field(n).Slot] = v
	}
	return fieldset.Had(c, set, func(slot int) []byte { return values[slot] }), nil
}

// nils returns a map of fields without values.
func nils(numbers []fields.Number) fields.Map {
	var pairs []fields.Pair
	for _, n := range numbers {
		pairs = append(pairs, fields.Pair{Number: n, Value: fields.AppendNil(nil)})
	}
	return fields.MapOf(pairs...)
}

// unserved is a call or an event for an UberDOG that nobody serves, as a director passes it on.
func (w *World) unserved(b *wire.Unserved, cmd *Command) (err error) {
	b.Message.To = []do.Channel{do.UberDOG(b.UberDOG)}
	if b.Message.From, err = w.arg(cmd, "from"); err != nil {
		return err
	}
	if cmd.Word(1) != "" {
		call := &wire.Call{}
		b.Message.Body = call
		return errors.Join(w.fill(call, cmd), w.call(call, cmd))
	}
	set, _, err := w.values(cmd, b.UberDOG, "from")
	b.Message.Body = &wire.SendFields{DO: b.UberDOG, Fields: set}
	return err
}

func (w *World) call(b *wire.Call, cmd *Command) error {
	b.DO = w.ID(cmd.Word(0))
	c, err := w.ClassOf(b.DO)
	if err != nil {
		return err
	}
	if b.Caller, err = w.arg(cmd, "from"); err != nil {
		return err
	}
	if b.Field, err = w.Number(c, cmd.Word(1)); err != nil {
		return err
	}
	f := c.Field(b.Field)
	if f == nil || f.Kind != do.FieldCall {
		b.Args = fields.AppendNil(nil)
		return nil
	}
	b.Args, err = encodeType(f.Type, cmd.Word(2))
	return err
}

// Row is a row that a bundle or a transaction inserts or removes, or erases if it is there.
func (w *World) Row(cmd *Command) (wire.DBWrite, error) {
	b := &wire.Create{DO: w.ID(cmd.Word(0))}
	if cmd.Name == "insert" {
		err := w.birth(b, cmd)
		return wire.DBWrite{Kind: wire.DBWriteCreate, DO: b.DO, Class: b.Class, Fields: b.Fields}, err
	}
	if cmd.Name == "erase" {
		err := w.birth(b, cmd)
		return wire.DBWrite{Kind: wire.DBWriteErase, DO: b.DO, Class: b.Class}, err
	}
	text, _ := cmd.Get("row")
	version, err := strconv.ParseUint(text, 10, 64)
	return wire.DBWrite{Kind: wire.DBWriteDelete, DO: b.DO, Class: wire.AnyClass, Row: version}, err
}

// expected is what a bundle expects of an object: parent and values with expect, and at most its children with know.
func (w *World) expected(cmd *Command) (e wire.Expected, err error) {
	e.DO = w.ID(cmd.Word(0))
	if cmd.Name == "know" {
		e.Kind = wire.ExpectAny
		e.Children = cmd.Has("children")
		if zones, ok := cmd.Get("zones"); ok {
			e.Zones, err = w.Zones(zones)
		}
		return e, err
	}

	e.Kind = wire.ExpectSame
	if parent, ok := cmd.Get("parent"); ok {
		e.Parent = w.ID(parent)
	}
	var numbers []fields.Number
	numbers, e.Had, err = w.numbers(cmd, e.DO)
	e.Fields = nils(numbers)
	return e, err
}

// op is a step of a bundle.
func (w *World) op(cmd *Command, bundle do.ID) (op wire.Op, err error) {
	life, _ := cmd.Get("life")
	count, _ := strconv.ParseUint(life, 10, 32) // 0 if there is none
	op.DO, op.Had = w.ID(cmd.Word(0)), uint32(count)
	switch cmd.Name {
	case "set":
		op.Kind = wire.OpSet
		op.Fields, op.Had, err = w.values(cmd, op.DO, "had")
	case "unset":
		op.Kind = wire.OpUnset
		var all []fields.Number
		all, op.Had, err = w.numbers(cmd, op.DO)
		op.Fields = nils(all)
	case "create":
		b := &wire.Create{}
		err = errors.Join(w.fill(b, cmd), w.birth(b, cmd))
		op.Kind, op.Class, op.Location, op.AI, op.Owner, op.Fields = wire.OpCreate, b.Class, b.Location, b.AI, b.Owner, b.Fields
	case "delete":
		op.Kind = wire.OpDelete
	case "leave":
		op.Kind = wire.OpLeave
	case "move":
		op.Kind, op.Within = wire.OpMove, cmd.Has("within")
		to, _ := cmd.Get("to")
		op.Location, err = w.Location(to)
	case "reply":
		return w.replyOp(cmd, bundle)
	default:
		err = fmt.Errorf("no step %q", cmd.Name)
	}
	return op, err
}

// replyOp parses reply client1 Buy {Paid:3} call=1. Instead of the result there may be error="too poor" or refused=NoAI.
// The word final marks a call that must not be passed on.
func (w *World) replyOp(cmd *Command, bundle do.ID) (op wire.Op, err error) {
	op.Kind, op.DO = wire.OpReply, bundle
	op.Final = cmd.Has("final")
	if op.Caller, err = w.Channel(cmd.Word(0)); err != nil {
		return op, err
	}
	c, err := w.ClassOf(bundle)
	if err != nil {
		return op, err
	}
	f := c.FieldByName(cmd.Word(1))
	if f == nil || f.Kind != do.FieldCall {
		return op, fmt.Errorf("no call %q", cmd.Word(1))
	}
	call, _ := cmd.Get("call")
	n, err := strconv.ParseUint(call, 10, 32)
	if err != nil {
		return op, err
	}
	op.Reply = wire.CallReply{Context: uint32(n), DO: bundle, Field: f.Number}
	if text, ok := cmd.Get("error"); ok {
		op.Reply.Code, op.Reply.Text = wire.CodeHandler, strings.Trim(text, `"`)
		return op, nil
	}
	if name, ok := cmd.Get("refused"); ok {
		for _, c := range wire.Codes() {
			if c.Name() == name {
				op.Reply.Code = c
			}
		}
		return op, nil
	}
	op.Reply.Result, err = encodeType(f.Reply, cmd.Word(2))
	return op, err
}
