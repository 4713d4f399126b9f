package repl

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/rules/serials"
	"github.com/otpd/otpd/wire"
)

// defaultTimeout is how long a command waits, until a script says otherwise.
const defaultTimeout = 10 * time.Second

// message is one of the JSON protocol.
type message struct {
	Method  string
	ID      int // of a request, from 1
	Message json.RawMessage
	Error   *refusal
}

// refusal is the error of an answer.
type refusal struct {
	Code wire.Code `json:"code"`
	Text string    `json:"text"`
}

func (r *refusal) Error() string { return fmt.Sprintf("%s (code %d)", r.Text, r.Code) }

// errEnded is wrapped by the errors of a session whose connection is gone.
var errEnded = errors.New("the session has ended")

// session is one connection and its view. One goroutine runs commands, and another one receives.
type session struct {
	carrier   carrier
	auditor   Auditor
	schema    *do.Schema
	uberdogs  map[string]*object // by id
	isAI      bool
	datagrams bool                       // the carrier has them
	confirmed func(waited time.Duration) // is told of each input that the AI has used
	print     func(line string)          // for any goroutine
	done      chan struct{}              // closed when the receiver has returned
	cancel    context.CancelFunc

	// Owned by the goroutine of the commands.
	number  int // $n
	timeout time.Duration
	result  json.RawMessage // of the last call
	asked   int
	handles int
	made    int // inputs

	mu sync.Mutex
	// Guarded by mu.
	json     wire.JSON
	objects  map[string]*object
	aliases  map[uint32]*object // with the UberDOGs
	inputs   map[string]*inputs // by object
	shown    []string           // what watch is about to print
	arrivals int
	names    map[string]string // ids by the names that the script gave
	answer   message           // to the newest request that has one
	watch    string            // "": nothing, "*": everything, or an id
	err      error
	changed  chan struct{} // closed and set to nil by any change; nil: nobody waits
}

func newSession(c carrier, s *do.Schema, print func(string)) *session {
	ctx, cancel := context.WithCancel(context.Background())
	p, isPlayer := c.(*player)
	ses := &session{
		carrier: c, schema: s, isAI: !isPlayer, datagrams: isPlayer && p.conn.Datagrams(), print: print, confirmed: func(time.Duration) {},
		done: make(chan struct{}), cancel: cancel, number: 1, timeout: defaultTimeout, json: wire.JSON{Schema: s, NoRelocate: !isPlayer || p.noRelocate()},
		uberdogs: map[string]*object{}, objects: map[string]*object{}, aliases: map[uint32]*object{},
		inputs: map[string]*inputs{}, names: map[string]string{},
	}
	for _, u := range s.UberDOGs() {
		o := newObject(u.ID, s.Class(u.Class))
		ses.uberdogs[o.id], ses.aliases[wire.UberDOGAlias(u.ID)] = o, o
	}
	go func() {
		defer close(ses.done)
		err := c.listen(ctx, func(f wire.Frame) { ses.change(func() { ses.hear(f) }) })
		if !errors.Is(err, errEnded) {
			err = fmt.Errorf("%w: the connection was lost (%w)", errEnded, err)
		}
		ses.change(func() { ses.err = cmp.Or(ses.err, err) })
	}()
	return ses
}

func (s *session) close() {
	s.carrier.close()
	s.cancel()
	<-s.done
}

// unanswered reports whether an input has waited for more than 3 s. A connection by QUIC takes longer to notice that the server is dead.
func (s *session) unanswered() bool {
	for id, in := range s.inputs {
		if s.objects[id] != nil && len(in.made) > 0 && time.Since(in.made[0]) > 3*time.Second {
			return true
		}
	}
	return false
}

// change runs a function with mu held, wakes the command that waits, and prints what watch shows.
func (s *session) change(apply func()) {
	s.mu.Lock()
	apply()
	if s.changed != nil {
		close(s.changed)
	}
	shown := s.shown
	s.changed, s.shown = nil, nil
	s.mu.Unlock()
	slices.Sort(shown)
	for _, line := range shown {
		s.print(line)
	}
}

// nameOf returns the class of an UberDOG, the script's name of an object, or its id. Its caller holds mu.
func (s *session) nameOf(o *object) string {
	if s.uberdogs[o.id] != nil {
		return o.class.Name()
	}
	for _, name := range slices.Sorted(maps.Keys(s.names)) {
		if s.names[name] == o.id {
			return name
		}
	}
	return o.id
}

// inView returns the objects of a class, or of any for "", the oldest first. Its caller holds mu.
func (s *session) inView(class string) (all []*object) {
	for _, o := range s.objects {
		if class == "" || o.class.IsA(s.schema.Class(class)) {
			all = append(all, o)
		}
	}
	slices.SortFunc(all, func(a, b *object) int { return a.arrived - b.arrived })
	return all
}

// await waits until check, which runs with mu held, returns nil. When the time is over, it returns the last error of check.
func (s *session) await(ctx context.Context, check func() error) error {
	limit := time.NewTimer(s.timeout)
	defer limit.Stop()
	for {
		s.mu.Lock()
		missing, ended := check(), s.err
		if s.changed == nil {
			s.changed = make(chan struct{})
		}
		changed := s.changed
		s.mu.Unlock()
		switch {
		case missing == nil:
			return nil
		case ended != nil:
			return ended
		}
		select {
		case <-changed:
		case <-limit.C:
			return fmt.Errorf("after %v: %w", s.timeout, missing)
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// ask sends a request and returns its result. body is a value to be encoded as JSON.
func (s *session) ask(ctx context.Context, method string, body any) (json.RawMessage, error) {
	s.asked++
	text, err := json.Marshal(map[string]any{"method": method, "id": s.asked, "message": body})
	if err != nil {
		return nil, err
	}
	s.mu.Lock()
	frame, mistake := s.json.Parse(text)
	s.mu.Unlock()

	endAudit, err := s.audit(ctx, frame)
	if err != nil {
		return nil, err
	}
	outcome := api.OutcomeUnknown
	defer func() { endAudit(outcome) }()

	if mistake != nil {
		s.change(func() { s.hearJSON(mistake) })
	} else if err = s.carrier.send(frame); err != nil && s.isAI { // a player's receiver learns why
		return nil, err
	}
	var answer message
	err = s.await(ctx, func() error {
		if answer = s.answer; answer.ID != s.asked {
			return errors.New("no answer")
		}
		return nil
	})
	switch {
	case err != nil:
		return nil, err
	case answer.Error != nil:
		// The handler of a call may have saved changes before its object was gone.
		if code := answer.Error.Code; !code.OutcomeUnknown() && code != wire.CodeGone {
			outcome = api.OutcomeRefused
		}
		return nil, answer.Error
	}
	outcome = api.OutcomeDone
	return answer.Message, nil
}

// sleep waits for a while, unless the session ends.
func (s *session) sleep(ctx context.Context, d time.Duration) error {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return nil
	case <-s.done:
		return s.err // nobody writes it any more
	case <-ctx.Done():
		return ctx.Err()
	}
}

// object is what a session knows of an object.
type object struct {
	id, location          string
	do                    do.ID
	at                    do.Location // until it is introduced
	alias                 uint32
	class                 *do.Class
	values                map[fields.Number][]byte   // as the server has sent them, which patches refer to
	written               map[string]json.RawMessage // what the script has set since; nobody is sent his own values
	serials               serials.List
	seen, owned, declared bool
	introduced            bool // the session's wire.JSON knows it
	arrived               int  // orders the objects
}

func newObject(id do.ID, c *do.Class) *object {
	return &object{id: id.String(), do: id, class: c, values: map[fields.Number][]byte{}, written: map[string]json.RawMessage{}}
}

// value returns nil for a field without a value.
func (o *object) value(f *do.Field) json.RawMessage {
	if o.written[f.Name] == nil && o.values[f.Number] != nil {
		return wire.AppendFieldJSON(nil, f, o.values[f.Number])
	}
	return o.written[f.Name]
}

// The callers of the methods in this file hold mu.

// hear takes in a frame.
func (s *session) hear(frame wire.Frame) {
	switch f := frame.(type) {
	case *wire.ClientLatestBatch:
		for r := f.Reader(); r.Next(); {
			s.hear(&r.Latest)
		}
	case *wire.ClientLatest:
		if o := s.aliases[f.Alias]; o != nil && o.serials.Accept(f.Field, f.Serial) {
			s.store(o, f.Field, f.Value, s.watches(o))
		}
	case *wire.ClientUpdate:
		s.update(f.Alias, fields.MapOf(fields.Pair{Number: f.Field, Value: f.Value}))
	case *wire.ClientUpdates:
		s.update(f.Alias, f.Fields)
	case *wire.ClientValues:
		if o := s.aliases[f.Alias]; o != nil {
			s.load(o, f.Serial, f.Fields, s.watches(o))
		}
	case *wire.ClientEnters:
		for enter := range f.All() {
			s.hear(enter)
		}
	case *wire.ClientEnter:
		if s.enter("Enter", f); s.aliases[f.Alias] != nil && s.aliases[f.Alias].introduced {
			s.json.Append(nil, &wire.ClientEnter{Alias: f.Alias, DO: f.DO, Class: f.Class, Location: f.Location})
		}
	case *wire.ClientLeave:
		s.passing(f, f.Alias, "Leave", do.Location{})
	case *wire.ClientLocation:
		s.passing(f, f.Alias, "Location", f.Location)
	case *wire.ClientEnterOwner:
		s.introduce(s.objects[f.DO.String()])
		s.json.Append(nil, f)
		s.enter("EnterOwner", &wire.ClientEnter{Alias: f.Alias, DO: f.DO, Class: f.Class, Location: f.Location, Serial: f.Serial, Fields: f.Fields})
	case *wire.ClientDeclare:
		s.introduce(s.objects[f.DO.String()])
		s.json.Append(nil, f)
		s.enter("Declare", &wire.ClientEnter{Alias: f.Alias, DO: f.DO, Class: f.Class})
	case *wire.ClientCalled:
		answer := wire.AppendFrame(nil, &wire.ClientAnswer{Call: f.Call, Code: wire.CodeHandler, Text: "a script answers no calls"})
		go func() { _ = s.carrier.send(answer) }() // the receiver learns why
	case *wire.ClientLatestDone:
		if o := s.aliases[f.Alias]; o != nil && s.inputs[o.id] != nil {
			s.inputs[o.id].answered = f.Serial
		}
	default:
		s.translate(f)
	}
}

func (s *session) translate(f wire.Frame) {
	for line := range bytes.Lines(s.json.Append(nil, f)) {
		s.hearJSON(line)
	}
}

// passing takes in that an object has moved or left. JSON would cost a bot a third of its time, for objects that no command ever names.
func (s *session) passing(f wire.Frame, alias uint32, method string, to do.Location) {
	if o := s.aliases[alias]; o != nil && !o.introduced {
		o.at = cmp.Or(to, o.at)
		s.note(o, method, strings.TrimPrefix(to.String(), "none"))
	} else {
		s.translate(f)
	}
}

// introduce tells the session's wire.JSON of an object in view, so that requests can name it. o may be nil.
func (s *session) introduce(o *object) {
	if o != nil && o.seen && !o.introduced {
		o.introduced = true
		s.json.Append(nil, &wire.ClientEnter{Alias: o.alias, DO: o.do, Class: o.class.Number(), Location: o.at})
	}
}

// hearJSON takes in an answer, or where an object has gone.
func (s *session) hearJSON(text []byte) {
	var m message
	var b struct{ DO, Location string }
	if _ = json.Unmarshal(text, &m); m.ID > s.answer.ID { // package wire wrote it
		s.answer = m
	} else if m.ID == 0 && m.Error == nil && json.Unmarshal(m.Message, &b) == nil && s.objects[b.DO] != nil {
		s.note(s.objects[b.DO], m.Method, b.Location)
	}
}

// enter takes in an object, unless its class is newer than the session.
func (s *session) enter(method string, f *wire.ClientEnter) {
	o, c := s.objects[f.DO.String()], s.schema.ByNumber(f.Class)
	if c == nil {
		return
	} else if o == nil {
		o = newObject(f.DO, c)
		s.arrivals++
		s.objects[o.id], o.arrived = o, s.arrivals
	}
	if method == "Enter" && !o.owned || method == "EnterOwner" {
		clear(o.values)
		clear(o.written)
	}
	delete(s.aliases, o.alias)
	s.aliases[f.Alias], o.alias, o.at = o, f.Alias, f.Location
	o.introduced = o.introduced || method != "Enter"
	s.note(o, method, strings.TrimPrefix(f.Location.String(), "none"))
	if method != "Declare" {
		s.load(o, f.Serial, f.Fields, false)
	}
}

// note notes what has happened to an object, and where, if that is not empty.
func (s *session) note(o *object, method, location string) {
	switch method {
	case "Enter", "Leave":
		o.seen = method == "Enter"
	case "EnterOwner", "LeaveOwner":
		o.owned = method == "EnterOwner"
	case "Declare", "Undeclare":
		o.declared = method == "Declare"
	}
	if !o.seen && !o.owned && !o.declared {
		delete(s.objects, o.id)
		delete(s.aliases, o.alias)
	}
	if o.location = cmp.Or(location, o.location); s.watches(o) {
		s.shown = append(s.shown, strings.TrimSpace(fmt.Sprintf("%s %s %s %s", strings.ToLower(method), o.class, s.nameOf(o), location)))
	}
}

func (s *session) watches(o *object) bool { return s.watch == "*" || s.watch == o.id }

// load stores all values of an object, as of a serial.
func (s *session) load(o *object, serial uint16, values fields.Map, show bool) {
	o.serials = o.serials[:0]
	for _, f := range o.class.Fields() {
		if f.Keywords.Has(fields.Latest) {
			o.serials.Accept(f.Number, serial)
		}
	}
	for it := values.Iter(); it.Next(); {
		s.store(o, it.Number(), it.Value(), show)
	}
}

// update stores values that were set together. A latest one comes again with its serial, which tells if a datagram has overtaken it.
func (s *session) update(alias uint32, values fields.Map) {
	o := s.aliases[alias]
	for it := values.Iter(); o != nil && it.Next(); {
		if !s.datagrams || !o.serials.Has(it.Number()) {
			s.store(o, it.Number(), it.Value(), s.watches(o))
		}
	}
}

// store takes in a value, a patch or an event.
func (s *session) store(o *object, n fields.Number, value []byte, show bool) {
	f := o.class.Field(n)
	if f == nil {
		return // it is newer than the session
	}
	var before json.RawMessage
	if show {
		before = o.value(f)
	}
	if f.Patchable() && f.Type.IsPatch(value) {
		var err error
		if value, err = f.Type.Patch(o.values[n], value); err != nil {
			s.err = fmt.Errorf("%w: a patch of %s: %w", errEnded, f, err)
			go s.carrier.close()
			return
		}
	}
	if f.Kind != do.FieldEvent {
		o.values[n] = append(o.values[n][:0], value...)
		delete(o.written, f.Name)
	}
	if o.owned && f.Keywords.Has(fields.Predicted) && s.inputs[o.id] != nil {
		s.inputs[o.id].confirm(o.used(), s.confirmed)
	}
	if show && !bytes.Equal(wire.AppendFieldJSON(nil, f, value), before) { // an owned object's values come again when it returns into view
		s.shown = append(s.shown, fmt.Sprintf("%s.%s %s", s.nameOf(o), f.Name, wire.AppendFieldJSON(nil, f, value)))
	}
}
