package conform

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/otpd/otpd/cmd/otpd/internal/conform/game"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/sys/backoff"
	"github.com/otpd/otpd/internal/sys/sleep"
)

// object is an object that a scenario has named.
type object struct {
	name  string
	id    do.ID
	class *do.Class // in the schema of clients; nil if they lack it
}

// request is a step whose outcome is still to be checked.
type request struct {
	step   step
	answer <-chan reply
	result *fields.Type // of a call
	done   func()       // runs if it has succeeded; may be nil
}

// play is one run of a scenario.
type play struct {
	driver *Driver
	world  world
	client journal // what the driver has reported
	loose  journal // reports that need not be expected: values of latest fields by "object.Field", and codes by "refused"
	server journal // what the game's handlers have seen

	// Owned by the goroutine that plays.
	interests map[string]interest
	started   []request
	swings    int  // ticks of "game swing" so far
	playing   bool // the client has connected
	ended     bool // the scenario has expected the end of the client

	mu sync.Mutex
	// Guarded by mu.
	objects []object
	offline bool     // as the client told the game last
	closed  *failure // why the client has ended; nil: it has not
}

// Play plays a scenario and closes the connection. The error says where and how the client failed, or wraps ErrSkipped.
func (d *Driver) Play(ctx context.Context, s *Scenario) error {
	defer d.suite.playing.Add(-1)
	defer func() { d.suite.lastUsed.Store(time.Now().UnixNano()) }()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(d.gone, func() { cancel(context.Cause(d.gone)) })()

	p := &play{driver: d, interests: map[string]interest{}}
	p.world.timeout = d.suite.timeout
	err := p.run(ctx, s)
	if log := p.world.log.String(); err != nil && log != "" {
		err = fmt.Errorf("%w\nthe server's log:\n%s", err, strings.TrimSpace(log))
	}
	d.hangUp()
	return errors.Join(err, p.world.close())
}

func (p *play) run(ctx context.Context, s *Scenario) error {
	if err := p.limited(ctx, func(ctx context.Context) error { return p.begin(ctx, s) }); err != nil {
		return err
	}
	for _, st := range s.steps {
		if err := p.limited(ctx, func(ctx context.Context) error { return p.step(ctx, st) }); err != nil {
			return fmt.Errorf("%s.txt:%d: %s: %w", s.Name, st.line, brief(strings.Join(append([]string{st.verb}, st.args...), " ")), err)
		}
	}
	if err := p.limited(ctx, p.end); err != nil {
		return fmt.Errorf("%s.txt: at the end: %w", s.Name, err)
	}
	return nil
}

// limited runs f with the timeout of a step.
func (p *play) limited(ctx context.Context, f func(context.Context) error) error {
	timeout := p.driver.suite.timeout
	ctx, cancel := context.WithTimeoutCause(ctx, timeout, fmt.Errorf("waited for %v", timeout))
	defer cancel()
	return f(ctx)
}

// begin checks what the driver can do, and starts a world with a root and the player's avatar.
func (p *play) begin(ctx context.Context, s *Scenario) error {
	select {
	case can := <-p.driver.can:
		for _, need := range s.needs {
			if !slices.Contains(can, need) {
				return fmt.Errorf("%w %s", ErrSkipped, need)
			}
		}
	case <-ctx.Done():
		return fmt.Errorf(`the driver did not send "can": %w`, context.Cause(ctx))
	}
	root := do.WellKnown(2)
	p.name("gate", "Gate", game.GateID())
	p.name("board", "Board", game.BoardID())
	p.name("world", "Land", root)
	me := p.name("me", "Avatar", newID())
	p.world.created = []creation{
		{id: root, class: "Land"},
		{id: me.id, class: "Avatar", at: do.Location{Parent: root, Zone: 1}, values: map[string]json.RawMessage{
			"Name": []byte(`"Ann"`), "Gold": []byte(`100`), "Secret": []byte(`"hidden"`),
		}},
	}
	p.world.logic.avatar, p.world.logic.saw = me.id, p.gameSaw
	p.driver.mu.Lock()
	p.driver.saw = p.clientSaw
	p.driver.mu.Unlock()
	return p.world.open(ctx, s.schema)
}

// end checks what holds after every scenario: the view is the truth, and nothing has happened that no step expected.
func (p *play) end(ctx context.Context) error {
	if err := p.finish(ctx, nil); err != nil {
		return err
	}
	if err := p.eventually(ctx, p.compare); err != nil {
		return err
	}
	if rest := p.client.drain(); rest != "" {
		return fmt.Errorf("the client also reported: %s", rest)
	}
	if rest := p.server.drain(); rest != "" {
		return fmt.Errorf("the game also received: %s", rest)
	}
	return nil
}

func (p *play) step(ctx context.Context, st step) error {
	v := verbs[st.verb]
	if v.ask == nil {
		return v.do(p, ctx, st.args)
	}
	r, err := v.ask(p, ctx, st.args)
	if err != nil {
		return err
	}
	if r.step = st; !st.started {
		return p.check(ctx, r)
	}
	p.started = append(p.started, r)
	_, err = p.view(ctx) // commands begin in order, so the library has the request now
	return err
}

// check waits for the answer to a request, and compares it with the outcome that its step states.
func (p *play) check(ctx context.Context, r request) error {
	got, err := await(ctx, r.answer)
	if err != nil {
		return err
	}
	if got.Error == nil && r.done != nil {
		r.done()
	}
	switch want := r.step.outcome; {
	case len(want) > 0 && want[0] == "any":
	case len(want) > 0 && want[0] == "error" && got.Error == nil:
		return errors.New("it succeeded, want an error")
	case len(want) > 0 && want[0] == "error":
		return got.Error.matches(want[1:])
	case got.Error != nil:
		return got.Error
	case len(want) > 0 && r.result != nil:
		return sameValue("the result", r.result, got.OK, want[0])
	}
	return nil
}

func await(ctx context.Context, answer <-chan reply) (reply, error) {
	select {
	case r := <-answer:
		return r, nil
	case <-ctx.Done():
		return reply{}, fmt.Errorf("no answer: %w", context.Cause(ctx))
	}
}

// command sends a command and returns its result. If the driver answers with an error, that is a *failure.
func (p *play) command(ctx context.Context, m message) (json.RawMessage, error) {
	answer, err := p.driver.ask(ctx, m)
	if err != nil {
		return nil, errors.Join(context.Cause(ctx), err)
	}
	r, err := await(ctx, answer)
	if r.Error != nil {
		return nil, r.Error
	}
	if r.Skip && (m["do"] == "smooth" || m["do"] == "playback") {
		return nil, fmt.Errorf("%w %s", ErrSkipped, m["do"])
	}
	return r.OK, err
}

// matches checks a failure against words such as code=22, reason=154 and text="part of it".
func (f *failure) matches(words []string) error {
	for _, w := range words {
		key, want, _ := strings.Cut(w, "=")
		switch {
		case key == "code" && want == strconv.Itoa(f.Code):
		case key == "reason" && want == strconv.Itoa(f.Reason):
		case key == "until" && want == strconv.FormatInt(int64(f.Until), 10):
		case key == "text" && strings.Contains(f.Text, strings.Trim(want, `"`)):
		default:
			return fmt.Errorf("%w, want %s", f, w)
		}
	}
	return nil
}

// sameValue compares a JSON value with a word of the scenario.
func sameValue(what string, t *fields.Type, got json.RawMessage, word string) error {
	want, err := value(word)
	if err != nil {
		return err
	}
	return differs(what, canonical(t, got), canonical(t, want))
}

func differs(what, got, want string) error {
	if got == want {
		return nil
	}
	return fmt.Errorf("%s is %s, want %s", what, brief(got), brief(want))
}

// eventually waits until a condition returns nil. It gives up at once if the client has ended unexpectedly.
func (p *play) eventually(ctx context.Context, condition func(context.Context) error) error {
	var last error
	pauses := backoff.Doubling{First: time.Millisecond, Max: 50 * time.Millisecond}
	for pause := pauses.First; ; pause = pauses.Next(pause) {
		if closed := p.whyClosed(); closed != nil && !p.ended {
			return fmt.Errorf("the client has ended: %w", closed)
		}
		err := condition(ctx)
		if err == nil {
			return nil
		}
		if last == nil || ctx.Err() == nil {
			last = err // a check that the timeout has interrupted says less than the one before
		}
		if !sleep.For(ctx, pause) {
			return fmt.Errorf("%w (%w)", last, context.Cause(ctx))
		}
	}
}

func (p *play) whyClosed() *failure {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.closed
}

func newID() do.ID { return do.NewID(1, time.Now().UnixMilli(), rand.Uint64()) }

// name gives an id a name.
func (p *play) name(name, class string, id do.ID) object {
	p.mu.Lock()
	defer p.mu.Unlock()
	o := object{name: name, id: id, class: p.driver.suite.schema.Class(class)}
	p.objects = append(p.objects, o)
	return o
}

func (p *play) named(name string) (object, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if i := slices.IndexFunc(p.objects, func(o object) bool { return o.name == name }); i >= 0 {
		return p.objects[i], nil
	}
	return object{}, fmt.Errorf("the scenario has no object %q", name)
}

// identify returns the object with an id. An unknown one has its id as its name.
func (p *play) identify(id do.ID) object {
	p.mu.Lock()
	defer p.mu.Unlock()
	if i := slices.IndexFunc(p.objects, func(o object) bool { return o.id == id }); i >= 0 {
		return p.objects[i]
	}
	return object{name: id.String(), id: id}
}

// field returns a field that has a type.
func (o object) field(name string) (*do.Field, error) {
	if o.class != nil {
		if f := o.class.FieldByName(name); f != nil && f.Type != nil {
			return f, nil
		}
	}
	return nil, fmt.Errorf("%s has no field %q", o.name, name)
}

// entry returns the journal's entry for a value of a field.
func (o object) entry(field string, v json.RawMessage) string {
	f, err := o.field(field)
	if err != nil {
		return field + "=" + string(v)
	}
	return field + "=" + canonical(f.Type, v)
}

// reported are the classes whose handlers a driver must report. Reports about others are ignored.
// The exception is Archer.Shout, which a driver with a timeline reports.
var reported = []string{"Avatar", "Bell", "Gong", "Board"}

// clientSaw takes a report from the driver.
func (p *play) clientSaw(r report) {
	o := p.identify(r.ID)
	switch r.Saw {
	case "connected", "closed":
		p.mu.Lock()
		defer p.mu.Unlock()
		if p.offline = string(r.Value) != "true"; r.Saw == "closed" {
			if p.closed = r.Error; r.Error == nil {
				p.closed = &failure{}
			}
		}
		return
	case "login":
		p.client.add("session", "login")
		return
	case "refused":
		p.loose.add("refused", string(r.Value))
		return
	}
	f, _ := o.field(r.Field)
	switch {
	case r.Saw == "entry" && f != nil && f.Type.HasEntries():
		p.client.add(o.name, entryChange(f, r))
	case o.class != nil && !slices.Contains(reported, o.class.Name()) && r.Field != "Shout":
	case r.Field == "":
		p.client.add(o.name, r.Saw)
	case f != nil && f.Keywords.Has(fields.Latest):
		p.loose.add(o.name+"."+r.Field, canonical(f.Type, r.Value))
	default:
		p.client.add(o.name, o.entry(r.Field, r.Value))
	}
}

// entryChange returns the journal's entry for a changed entry of a map or list: Field[KEY]:OLD>NEW, with none for a missing value.
func entryChange(f *do.Field, r report) string {
	text := func(v json.RawMessage) string {
		if v == nil {
			return "none"
		}
		return canonical(f.Type.Elem(), v)
	}
	return fmt.Sprintf("%s[%s]:%s>%s", f.Name, strings.Trim(string(r.Key), `"`), text(r.Old), text(r.Value))
}

// gameSaw takes a report from a handler of the game.
func (p *play) gameSaw(id do.ID, field string, v any) {
	text, _ := json.Marshal(v) // a string or an int
	o := p.identify(id)
	p.server.add(o.name, o.entry(field, text))
}
