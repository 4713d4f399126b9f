package repl

import (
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
	"github.com/otpd/otpd/internal/class/persist"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/sys/textfile"
	"github.com/otpd/otpd/internal/sys/userfile"
	"github.com/otpd/otpd/messagedirector"
	"github.com/otpd/otpd/wire"
)

// process is a member of the bus that behaves like an agent without rules: its one client may open, set and call everything.
type process struct {
	node *messagedirector.Node
	bus  *messagedirector.Participant
	self do.Channel
	now  func() time.Time

	hasLedger bool // so all daemons can read the cause of a change

	mu sync.Mutex
	// Guarded by mu.
	aliases map[do.ID]uint32
	ids     []do.ID             // by alias, from 1
	asked   map[uint32]*opening // by context

	in, batch []wire.Message // Owned by the receiver.
	frames    []wire.Frame   // Owned by the receiver. For the session.
}

// opening is a request for objects that has not been answered in full.
type opening struct {
	handle    uint16
	parent    do.ID
	zones     []do.Zone
	listed    bool // the parent has named all
	elsewhere int  // children in other shards whose entries are missing
}

// join joins the bus at a join URL, or at file: and the path of one.
func join(ctx context.Context, url string) (_ carrier, _ *do.Schema, err error) {
	ctx, cancel := context.WithTimeout(ctx, defaultTimeout)
	defer cancel()
	if path, ok := strings.CutPrefix(url, "file:"); ok {
		text, err := textfile.Read(path, userfile.Join)
		if err != nil {
			return nil, nil, fmt.Errorf("join URL: %w", err)
		}
		url = strings.TrimSpace(string(text))
	}
	director, err := messagedirector.New(messagedirector.Config{Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		return nil, nil, err
	}
	p := &process{
		self: do.AI(api.ReplID(rand.Uint64())), now: director.Now,
		aliases: map[do.ID]uint32{}, asked: map[uint32]*opening{},
	}
	if p.node, err = director.Connect(ctx, url, messagedirector.NodeConfig{Name: "otpd repl"}); err != nil {
		return nil, nil, err
	}
	p.bus = director.Join("repl")
	s, err := p.readSchema(ctx)
	if err != nil {
		p.close()
		return nil, nil, fmt.Errorf("read the schema: %w", err)
	}
	p.hasLedger = persist.HasLedger(s)
	return p, s, nil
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
}

// lookUp is the handle of an interest in no zone, which fetches its parent itself.
const lookUp = 0

func (p *process) send(encoded []byte) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	frame, _, err := wire.NextFrame(encoded)
	if err != nil {
		return err
	}
	switch f := frame.(type) {
	case *wire.ClientSet:
		if id, ok := f.Ref.UberDOG(); ok {
			p.route(do.UberDOG(id), &wire.SendFields{Context: f.Context, DO: id, Fields: f.Fields})
			break
		}
		id, to := p.target(f.Ref)
		p.route(to, &wire.SetFields{Context: f.Context, DO: id, Fields: f.Fields})
	case *wire.ClientCall:
		id, to := p.target(f.Ref)
		p.route(to, &wire.Call{Context: f.Call, Caller: p.self, DO: id, Field: f.Field, Args: f.Args, Deadline: p.now().Add(time.Minute).UnixNano()})
	case *wire.ClientMove:
		id, to := p.target(f.Ref)
		p.route(to, &wire.SetLocation{Context: f.Context, DO: id, Location: f.Location})
	case *wire.ClientAddInterest:
		p.asked[f.Context] = &opening{handle: f.Handle, parent: f.Parent, zones: f.Zones}
		switch {
		case f.Handle == lookUp:
			p.route(do.ObjectChannel(f.Parent), &wire.GetAll{Context: f.Context, DO: f.Parent})
		case len(f.Zones) == 0:
			p.route(do.ObjectChannel(f.Parent), &wire.GetActiveZones{Context: f.Context, DO: f.Parent})
		default:
			p.subscribe(f.Context)
		}
	default:
		return errors.New("only a player can do that")
	}
	return nil
}

func (p *process) target(ref wire.Ref) (do.ID, do.Channel) {
	if id, ok := ref.UberDOG(); ok {
		return id, do.UberDOG(id)
	}
	alias, _ := ref.Alias()
	return p.ids[alias-1], do.ObjectChannel(p.ids[alias-1])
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

func (p *process) listen(ctx context.Context, take func(wire.Frame)) error {
	for {
		m, err := p.next(ctx)
		if err != nil {
			return err
		}
		p.mu.Lock()
		p.step(m.Body)
		p.mu.Unlock()
		for _, f := range p.frames {
			take(f)
		}
		p.frames = nil
	}
}

func (p *process) tell(f wire.Frame) { p.frames = append(p.frames, f) }

func (p *process) step(body wire.Body) {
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
		p.tell(&wire.ClientUpdates{Alias: p.aliases[b.DO], Fields: b.Fields})
	case *wire.ChangingLocation:
		p.tell(&wire.ClientLeave{Alias: p.aliases[b.DO], Reason: wire.LeaveMoved})
	case *wire.Deleted:
		p.tell(&wire.ClientLeave{Alias: p.aliases[b.DO], Reason: wire.LeaveDeleted})
	case *wire.Done:
		p.tell(&wire.ClientDone{Context: b.Context})
	case *wire.CallReply:
		p.tell(&wire.ClientReply{Call: b.Context, Code: b.Code, Text: cmp.Or(b.Details(), b.Text), Result: b.Result})
	case *wire.Failed:
		if p.asked[b.Context] != nil {
			p.opened(b.Context, b.Code, b.Text)
		} else if b.Context != 0 {
			p.tell(&wire.ClientReply{Call: b.Context, Code: b.Code, Text: b.Text})
		}
	}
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
		p.tell(&wire.ClientInterestDone{Context: context, Handle: o.handle, Code: code, Text: text})
	}
}

func (p *process) enter(e wire.Entry) {
	if p.aliases[e.DO] == 0 {
		p.ids = append(p.ids, e.DO)
		p.aliases[e.DO] = uint32(len(p.ids))
	}
	p.tell(&wire.ClientEnter{Alias: p.aliases[e.DO], DO: e.DO, Class: e.Class, Location: e.Location, Fields: e.Fields})
}
