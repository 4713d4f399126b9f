package repl

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/fieldset"
	"github.com/otpd/otpd/internal/class/persist"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/sys/textfile"
	"github.com/otpd/otpd/internal/sys/userfile"
	"github.com/otpd/otpd/messagedirector"
	"github.com/otpd/otpd/wire"
)

// process is the peer of an AI's session: a member of the bus that may open, set and call everything.
type process struct {
	// Set by join, then read-only.
	node   *messagedirector.Node
	bus    *messagedirector.Participant
	self   do.Channel
	now    func() time.Time
	schema *do.Schema
	alive  context.Context // ends at close
	stop   context.CancelFunc

	hasLedger bool // so all daemons can read the cause of a change

	mu sync.Mutex
	// Guarded by mu.
	view        *view
	lastContext uint32
	changes     map[uint32]request  // sets, calls and moves without an answer, by context
	asked       map[uint32]*opening // by context
	interested  bool                // the script has opened an interest

	in, batch []wire.Message // Owned by the receiver.
}

// opening is a request for objects that has not been answered in full.
type opening struct {
	request
	parent    do.ID
	zones     []do.Zone
	listed    bool // the parent has named all
	elsewhere int  // children in other shards whose entries are missing
}

// join joins the bus at a join URL, or at file: and the path of one.
func join(ctx context.Context, url string, print func(line string)) (*session, error) {
	ctx, cancel := context.WithTimeout(ctx, defaultTimeout)
	defer cancel()
	if path, ok := strings.CutPrefix(url, "file:"); ok {
		text, err := textfile.Read(path, userfile.Join)
		if err != nil {
			return nil, fmt.Errorf("join URL: %w", err)
		}
		url = strings.TrimSpace(string(text))
	}
	director, err := messagedirector.New(messagedirector.Config{Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		return nil, err
	}
	p := &process{
		self: do.AI(api.ReplID(rand.Uint64())), now: director.Now,
		view: newView(print), changes: map[uint32]request{}, asked: map[uint32]*opening{},
	}
	if p.node, err = director.Connect(ctx, url, messagedirector.NodeConfig{Name: "otpd repl"}); err != nil {
		return nil, err
	}
	p.bus = director.Join("repl")
	p.alive, p.stop = context.WithCancel(context.Background())
	p.schema, err = p.readSchema(ctx)
	if err != nil {
		p.close()
		return nil, fmt.Errorf("read the schema: %w", err)
	}

	p.hasLedger = persist.HasLedger(p.schema)
	for _, u := range p.schema.UberDOGs() {
		record := repository.NewRecord(u.ID, p.schema.Class(u.Class))
		record.UberDOG = true
		p.view.uberdogs[u.ID] = &object{Record: &record}
	}
	return newSession(p, p.view, p.schema), nil
}

func (p *process) readSchema(ctx context.Context) (*do.Schema, error) {
	p.route(do.Control(do.RoleDirector), &wire.AddChannels{Context: 1, Channels: []do.Channel{p.self}})
	for {
		m, err := p.next(ctx)
		if err != nil {
			return nil, err
		}
		switch b := m.Body.(type) {
		case *wire.ChannelsAdded:
			p.route(do.Control(do.RoleDatabase), &wire.SchemaGet{Context: 1})
		case *wire.Failed:
			return nil, b.Code.Err(b.Text)
		case *wire.SchemaRecord:
			if len(b.Text) == 0 {
				return nil, errors.New("the world has no classes yet: start the game")
			}
			return do.ParseSchema(b.Text)
		}
	}
}

func (p *process) route(to do.Channel, body wire.Body) {
	if p.hasLedger {
		wire.SetCause(body, wire.Cause{Operator: api.ReplName})
	}
	p.bus.Route([]wire.Message{{To: []do.Channel{to}, From: p.self, Body: body}})
}

func (p *process) next(ctx context.Context) (m wire.Message, err error) {
	for len(p.in) == 0 {
		p.bus.Inbox().Worked()
		if p.in, err = p.bus.Inbox().Wait(ctx, &p.batch); err != nil {
			return m, err
		}
	}
	m, p.in = p.in[0], p.in[1:]
	return m, nil
}

func (p *process) close() {
	p.bus.Leave()
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
	defer cancel()
	_ = p.node.Close(ctx) // the others notice it anyway
	p.stop()
}

func (p *process) run(f func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	f()
}

func (p *process) write(r request, o *object, f *do.Field, value []byte) {
	set := fields.MapOf(fields.Pair{Number: f.Number, Value: value})
	context := p.addChange(r, func() {
		_ = o.EachValueOf(set, func(f *do.Field, value []byte) { o.Values[f.Slot] = value }) // the value was checked
	})

	switch {
	case f.Kind == do.FieldCall:
		p.route(channelOf(o), &wire.Call{
			Context: context, Caller: p.self, DO: o.ID, Field: f.Number, Args: value,
			Deadline: p.now().Add(time.Minute).UnixNano(),
		})
	case o.UberDOG:
		p.route(channelOf(o), &wire.SendFields{Context: context, DO: o.ID, Fields: set})
	default:
		p.route(channelOf(o), &wire.SetFields{Context: context, DO: o.ID, Fields: set})
	}
}

func (p *process) move(r request, o *object, to do.Location) {
	context := p.addChange(r, func() { o.At = to })
	p.route(channelOf(o), &wire.SetLocation{Context: context, DO: o.ID, Location: to})
}

func channelOf(o *object) do.Channel {
	if o.UberDOG {
		return do.UberDOG(o.ID)
	}
	return do.ObjectChannel(o.ID)
}

// addChange returns the context for a set, call or move. If that succeeds, apply makes the same change in the view,
// since nobody is sent their own changes.
func (p *process) addChange(r request, apply func()) uint32 {
	p.lastContext++
	p.changes[p.lastContext] = request{ctx: r.ctx, answer: func(result []byte, err error) {
		if err == nil {
			apply()
		}
		r.answer(result, err)
	}}
	return p.lastContext
}

// answerChange passes the answer to a set, call or move on to its command.
func (p *process) answerChange(context uint32, result []byte, code wire.Code, text string) {
	if r, open := p.changes[context]; open {
		delete(p.changes, context)
		r.answer(bytes.Clone(result), refusalOf(code, text))
	}
}

// refusalOf returns nil for wire.CodeOK.
func refusalOf(code wire.Code, text string) error {
	if code == wire.CodeOK {
		return nil
	}
	return &refusal{code, text}
}

// open opens the given zones of a parent, or all zones that have objects if none is given.
func (p *process) open(r request, parent do.ID, zones []do.Zone) {
	noted := request{ctx: r.ctx, answer: func(_ []byte, err error) {
		p.interested = p.interested || err == nil
		r.finish(err)
	}}

	context := p.addOpening(&opening{request: noted, parent: parent, zones: zones})
	if len(zones) == 0 {
		p.route(do.ObjectChannel(parent), &wire.GetActiveZones{Context: context, DO: parent})
	} else {
		p.subscribe(context)
	}
}

func (p *process) hasInterest() bool { return p.interested }

// lookUp takes an object into the view, with its present values.
func (p *process) lookUp(r request, id do.ID) {
	context := p.addOpening(&opening{request: r})
	p.route(do.ObjectChannel(id), &wire.GetAll{Context: context, DO: id})
}

// addOpening returns the context for a request for objects.
func (p *process) addOpening(o *opening) uint32 {
	p.lastContext++
	p.asked[p.lastContext] = o
	return p.lastContext
}

// subscribe begins an opening. The parent is asked once the subscription holds, so that no object is missed.
func (p *process) subscribe(context uint32) {
	o := p.asked[context]
	var channels []do.Channel
	for _, z := range o.zones {
		channels = append(channels, do.At(do.Location{Parent: o.parent, Zone: z}))
	}
	p.route(do.Control(do.RoleDirector), &wire.AddChannels{Context: context, Channels: channels})
}

// wait is the receiver.
func (p *process) wait() error {
	for {
		m, err := p.next(p.alive)
		if err != nil {
			return fmt.Errorf("%w: the connection was lost (%w)", errEnded, err)
		}

		p.run(func() {
			err = p.step(m.Body)
			p.view.wake()
		})
		if err != nil {
			return fmt.Errorf("%w: %w", errEnded, err)
		}
	}
}

// step handles a message of the bus. An error ends the session.
func (p *process) step(body wire.Body) error {
	switch b := body.(type) {
	case *wire.GetActiveZonesResp:
		if o := p.asked[b.Context]; o != nil {
			if o.zones = b.Zones; len(b.Zones) == 0 {
				p.opened(b.Context, wire.CodeOK, "")
			} else {
				p.subscribe(b.Context)
			}
		}
	case *wire.ChannelsAdded:
		if o := p.asked[b.Context]; o != nil {
			p.route(do.ObjectChannel(o.parent), &wire.GetZonesObjects{Context: b.Context, Parent: o.parent, Zones: slices.Compact(slices.Sorted(slices.Values(o.zones)))})
		}
	case *wire.ZonesObjects:
		p.entries(b.Context, b.Entries, len(b.List), b.Last)
	case *wire.ZoneEntries:
		p.entries(b.Context, b.Entries, -len(b.Entries)-len(b.Gone), false)
	case *wire.GetAllResp:
		p.enter(b.Entry)
		p.opened(b.Context, wire.CodeOK, "")
	case *wire.EnterLocation:
		p.enter(b.Entry)
	case *wire.Update:
		return p.update(b.DO, b.Fields)
	case *wire.ChangingLocation:
		p.leave(b.DO)
	case *wire.Deleted:
		p.leave(b.DO)
	case *wire.Done:
		p.answerChange(b.Context, nil, wire.CodeOK, "")
	case *wire.CallReply:
		p.answerChange(b.Context, b.Result, b.Code, cmp.Or(b.Details(), b.Text))
	case *wire.Failed:
		p.opened(b.Context, b.Code, b.Text)
		p.answerChange(b.Context, nil, b.Code, b.Text)
	}
	return nil
}

func (p *process) entries(context uint32, entries []wire.Entry, elsewhere int, last bool) {
	for _, e := range entries {
		p.enter(e)
	}
	if o := p.asked[context]; o != nil {
		if o.elsewhere, o.listed = o.elsewhere+elsewhere, o.listed || last; o.listed && o.elsewhere == 0 {
			p.opened(context, wire.CodeOK, "")
		}
	}
}

func (p *process) opened(context uint32, code wire.Code, text string) {
	if o := p.asked[context]; o != nil {
		delete(p.asked, context)
		o.finish(refusalOf(code, text))
	}
}

// enter takes an object into the view, or replaces its values. It ignores a class that is newer than the session.
func (p *process) enter(e wire.Entry) {
	class := p.schema.ByNumber(e.Class)
	if class == nil {
		return
	}
	o := p.view.objects[e.DO]
	if o == nil {
		o = p.view.add(new(repository.NewRecord(e.DO, class)))
	}

	o.At = e.Location
	clear(o.Values)
	_ = o.EachValueOf(e.Fields, func(f *do.Field, value []byte) { // an entry has no molecular that could be malformed
		o.Values[f.Slot] = bytes.Clone(value)
	})
	p.view.setRelation(o, relation{seen: true})
}

func (p *process) leave(id do.ID) {
	if o := p.view.objects[id]; o != nil {
		p.view.setRelation(o, relation{})
	}
}

// update takes in the values, patches and events that were sent for an object.
func (p *process) update(id do.ID, sent fields.Map) error {
	o := p.view.objects[id]
	if o == nil {
		return nil
	}

	for f, value := range fieldset.Entries(o.Class, sent) {
		switch {
		case f == nil: // it is newer than the session
		case f.Kind == do.FieldMolecular:
			_ = f.Split(value, func(part *do.Field, v []byte) { p.store(o, part, v) }) // the state server checks it
		case f.Stored() && f.Patchable() && f.Type.IsPatch(value):
			whole, err := f.Type.Patch(o.Values[f.Slot], value)
			if err != nil {
				return fmt.Errorf("a patch of %s: %w", f, err)
			}
			p.store(o, f, whole)
		default:
			p.store(o, f, value)
		}
	}
	return nil
}

// store takes in one value or event.
func (p *process) store(o *object, f *do.Field, value []byte) {
	if f.Stored() {
		if bytes.Equal(o.Values[f.Slot], value) {
			return
		}
		o.Values[f.Slot] = bytes.Clone(value)
	}
	p.view.showValue(o, f, value)
}
