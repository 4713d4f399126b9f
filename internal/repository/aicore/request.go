package aicore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/binding"
	"github.com/otpd/otpd/internal/class/persist"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/rules/rights"
	"github.com/otpd/otpd/wire"
)

// ask is Request without a result.
func (a *AI) ask(ctx context.Context, what string, to do.Channel, body func(context uint32) wire.Body) error {
	_, err := a.Request(ctx, what, to, body)
	return err
}

// databaseAgain is after how long the database is asked again while its role moves to another daemon.
const databaseAgain = 50 * time.Millisecond

// Request sends a message with a context and waits for its answer. It is a save point.
func (a *AI) Request(ctx context.Context, what string, to do.Channel, body func(context uint32) wire.Body) (wire.Body, error) {
	for limit := a.Scheduler.Deadline(ctx); ; {
		b, err := a.requestOnce(ctx, what, to, body)
		var refused *wire.Error
		moves := errors.As(err, &refused) && refused.Code == wire.CodeAway && refused.Text == wire.NoDatabaseRole
		if !moves || a.Now() >= limit || a.Sleep(ctx, databaseAgain) != nil {
			return b, err
		}
	}
}

func (a *AI) requestOnce(ctx context.Context, what string, to do.Channel, body func(context uint32) wire.Body) (wire.Body, error) {
	if a.failure != nil {
		return nil, a.failure
	}

	h, noHandler := a.CurrentHandler() // the request may leave later, while another one runs
	var request wire.Body
	x, err := a.SendRequest(ctx, what, to, a.Scheduler.Deadline(ctx), func(c uint32) (query bool, _ error) {
		request = body(c)
		if noHandler == nil {
			if err := h.MayRequest(request); err != nil {
				return false, err
			}
			h.NoteRequest(request)
			h.Credit(request)
		}

		a.noteRemoval(request)
		a.send(to, request)
		return isQuery(request), nil
	})
	if request != nil && (err == nil || errors.Is(err, wire.CodeUnknown)) {
		h.NoteStored(h.ChangeBy(request))
	}
	if err != nil {
		return nil, fmt.Errorf("repository: %s: %w", what, err)
	}

	h.NoteSuccess(request) // only a handler's request succeeds
	b, _ := x.(wire.Body)
	return b, nil
}

// isQuery reports whether a request only asks, so that its handler may still run again.
func isQuery(request wire.Body) bool {
	switch request.(type) {
	case *wire.DBGet, *wire.DBFind, *wire.DBList, *wire.DBSelect:
	case *wire.GetAll, *wire.GetActivated, *wire.GetClass, *wire.GetLocation, *wire.GetOwner, *wire.GetAI:
	case *wire.GetChildren, *wire.GetChildCount, *wire.GetZonesCount, *wire.GetActiveZones:
	case *wire.GetNetworkAddress, *wire.GetSessionData:
	case *wire.PickSeats: // a pick reserves nothing, and counts only until the seat next reports its load
	default:
		return false
	}
	return true
}

// IsMissing implements repository.parentAsker.
func (a *AI) IsMissing(ctx context.Context, parent do.ID) bool {
	b, _ := a.Request(ctx, "look for parent "+parent.String(), do.ObjectChannel(parent), func(c uint32) wire.Body {
		return &wire.GetActivated{Context: c, DO: parent}
	})
	answer, ok := b.(*wire.Activated)
	return ok && !answer.Active
}

// Offline returns the accounts that have no session. All are asked at once.
func (a *AI) Offline(ctx context.Context, accounts []do.ID) (offline []do.ID, err error) {
	if a.failure != nil {
		return nil, a.failure
	}
	to := make([]do.Channel, len(accounts))
	for i, id := range accounts {
		to[i] = do.Account(id)
	}
	errs, err := a.SendQueries(ctx, "who is offline", to, func(to do.Channel, c uint32) {
		a.send(to, &wire.GetNetworkAddress{Context: c})
	})
	for i, refused := range errs {
		if errors.Is(refused, wire.CodeGone) {
			offline = append(offline, accounts[i])
		} else if refused != nil {
			return nil, fmt.Errorf("repository: is %s online: %w", to[i], refused)
		}
	}
	return offline, err
}

// Send sends a message without waiting. Within a handler it leaves when the handler returns nil.
func (a *AI) Send(to do.Channel, b wire.Body) error {
	if err := a.CheckLoop("send to", to.ID); err != nil {
		return err
	}

	if eject, ok := b.(*wire.Eject); ok {
		b = a.PublicEject(eject)
	}

	a.noteRemoval(b)
	return a.addSend(repository.Op{Channel: to, Send: func() { a.send(to, b) }, Ejection: wire.Ejection(to, b)})
}

// sendLater calls send when the running handler's changes are applied, or at once if there is no handler.
func (a *AI) sendLater(to do.Channel, send func()) error {
	return a.addSend(repository.Op{Channel: to, Send: send})
}

func (a *AI) addSend(p repository.Op) error {
	to := p.Channel
	if err := a.CheckLoop("send to", to.ID); err != nil {
		return err
	}
	if err := a.OnlyFields(); err != nil {
		return fmt.Errorf("repository: send to %s: %w", to, err)
	}

	p.Kind = repository.OpSend
	a.AddOps(nil, p)
	return nil
}

// Withdraw is Request for an order that only takes rights from clients. The handler's changes leave behind it.
func (a *AI) Withdraw(ctx context.Context, what string, to do.Channel, body func(context uint32) wire.Body) error {
	ran, err := a.SaveAfter(what, func(ctx context.Context) error { return a.ask(ctx, what, to, body) })
	if ran || err != nil {
		return err
	}
	return a.ask(ctx, what, to, body)
}

// SetOwner gives an object another owner, such as a session, and waits. A client loses the object before the handler's
// changes are sent, and the next owner gets it afterwards.
func (a *AI) SetOwner(ctx context.Context, id do.ID, owner do.Channel) error {
	what, to := "set owner of "+id.String(), do.ObjectChannel(id)
	giveTo := func(owner do.Channel) func(uint32) wire.Body {
		return func(c uint32) wire.Body { return &wire.SetOwner{Context: c, DO: id, Owner: owner} }
	}

	if o := a.Objects[id]; o != nil && o.Creating == nil && rights.Owner(o.Owner) && o.Owner != owner {
		before := o.Owner
		taken, err := a.SaveAfter(what, func(ctx context.Context) error {
			return a.ask(ctx, what, to, giveTo(do.Channel{}))
		})
		if err != nil && taken {
			a.send(to, giveTo(before)(0))
		}
		if err != nil {
			return err
		}
	}
	return a.ask(ctx, what, to, giveTo(owner))
}

// SetAI gives an object another AI, and waits.
func (a *AI) SetAI(ctx context.Context, id do.ID, ai do.Channel) error {
	return a.ask(ctx, "set AI of "+id.String(), do.ObjectChannel(id), func(c uint32) wire.Body {
		return &wire.SetAI{Context: c, DO: id, AI: ai}
	})
}

// Unload writes the unwritten changes of a stored object and removes it from memory, and waits.
func (a *AI) Unload(ctx context.Context, id do.ID) error {
	return a.ask(ctx, "unload "+id.String(), do.ObjectChannel(id), func(c uint32) wire.Body {
		return &wire.Unload{Context: c, DO: id}
	})
}

// Activate loads an object from the database into a place, and waits until it has entered. If this AI ran it before, its
// last writes go first.
func (a *AI) Activate(ctx context.Context, id do.ID, p Place, override fields.Map) (any, error) {
	p, err := a.suitStored(ctx, p, id)
	if err != nil {
		return nil, err
	}

	ai, owner := p.AI, p.Owner
	if ai.IsZero() && !p.NoAI {
		ai = a.channel
	}
	if owner.IsZero() && !p.NoAI {
		owner = a.channel
	}
	if err := a.AwaitRows(ctx, "activate "+id.String(), repository.Reading{ID: id}); err != nil {
		return nil, err
	}
	if err := a.Scheduler.SavePoint("activate " + id.String()); err != nil { // the earlier life may end while that waits
		return nil, err
	}
	if err := a.lastWrites.wait(ctx, id); err != nil {
		return nil, fmt.Errorf("repository: activate %s: %w", id, err)
	}
	if a.ClusterSchema.Traits().Persistent && (p.At.IsZero() || owner.Kind == do.KindSession) {
		was, err := a.wakePlaceOf(ctx, id)
		if p.At = cmp.Or(was, p.At); err != nil {
			return nil, fmt.Errorf("repository: activate %s: %w", id, err)
		}
	}
	err = a.ask(ctx, "activate "+id.String(), do.ObjectChannel(id), func(c uint32) wire.Body {
		return &wire.Activate{Context: c, DO: id, Class: wire.AnyClass, Location: p.At, AI: ai, Owner: owner, Fields: override}
	})
	if err != nil {
		return nil, err
	}
	if err := a.checkActivated(ctx, id); err != nil {
		return nil, fmt.Errorf("repository: activate %s: %w", id, errors.Join(err, a.Unload(ctx, id)))
	}
	a.confirmPlace(id)
	if o := a.Objects[id]; o != nil && o.Runs && ai == a.channel && !persist.ComesWithZone(o.Class) {
		o.KeepsAI()
	}
	if ai != a.channel && owner != a.channel {
		return nil, nil
	}
	return a.Arrived(ctx, id)
}

// confirmPlace has the running handler's answer wait for the location that it has given a persistent item.
func (a *AI) confirmPlace(id do.ID) {
	h, err := a.CurrentHandler()
	if err != nil || !a.ClusterSchema.Traits().Persistent {
		return
	}

	if o := a.Objects[id]; o == nil || persist.ComesWithZone(o.Class) { // another process may have got the object
		h.AwaitsRowOf(id)
	}
}

// checkActivated refuses an object of a class that can only be a row. Asking for the class beforehand would load each
// row twice. No handler runs for such an object meanwhile, because AIs give it no Go object.
func (a *AI) checkActivated(ctx context.Context, id do.ID) error {
	game := a.Config.Registry
	if o := a.Objects[id]; o != nil {
		return binding.CheckActive(game, o.Class.Name())
	}

	onlyRows := func(c *do.Class) bool { return binding.CheckActive(game, c.Name()) != nil }
	if !slices.ContainsFunc(a.ClusterSchema.Classes(), onlyRows) {
		return nil
	}

	number, _ := a.askClass(ctx, id) // without an answer, the object's AI reports the mistake
	if class := a.ClusterSchema.ByNumber(number); class != nil {
		return binding.CheckActive(game, class.Name())
	}
	return nil
}

// Arrived waits until an object is in this repository, and returns its Go object. It is a save point.
func (a *AI) Arrived(ctx context.Context, id do.ID) (any, error) {
	if a.Objects[id] == nil {
		err := a.Scheduler.SavePoint("await " + id.String())
		for end := a.Scheduler.Deadline(ctx); err == nil && a.Objects[id] == nil; {
			err = a.Arrivals.WaitFor(ctx, &a.Scheduler, id, end)
		}
		if err != nil {
			return nil, err
		}
	}
	if x := a.Find(id); x != nil {
		return x, nil
	}
	if o, game := a.Objects[id], a.Config.Registry; o != nil && game != nil && game.Schema().Class(o.Class.Name()) == nil {
		return nil, fmt.Errorf("repository: await %s: %w: this program has not registered its class %s", id, repository.ErrNoObject, o.Class)
	}
	return nil, fmt.Errorf("repository: await %s: %w", id, repository.ErrNoObject)
}

// remote is the binding.Link of a copy of an object. It sends events and calls to the object's State, and changes
// nothing.
type remote struct{ a *AI }

// Remote fills in with the present values of an object of the world, and lets events and calls be sent through it.
func (a *AI) Remote(ctx context.Context, id do.ID, in *binding.Instance) error {
	what := "remote " + id.String()
	absent := fmt.Errorf("repository: %s: %w", what, &wire.Error{Code: wire.CodeNoObject})
	if id.IsZero() {
		return absent
	}
	b, err := a.Request(ctx, what, do.ObjectChannel(id), func(c uint32) wire.Body { return &wire.GetAll{Context: c, DO: id} })
	if err != nil {
		return err
	}
	all, ok := b.(*wire.GetAllResp)
	if !ok {
		return fmt.Errorf("repository: %s: unexpected %s", what, b.Type())
	}
	e := &all.Entry
	if e.Version.Inc == 0 { // the values are those of its row
		return absent
	}
	// Fields are sent by number, so in an object of another class they would be other fields.
	class, want := a.Schema().ByNumber(e.Class), a.Schema().Class(a.Declared(in).Name())
	if class == nil || want == nil || !class.IsA(want) {
		return fmt.Errorf("repository: %s: %w: it is no %s", what, &wire.Error{Code: wire.CodeNoClass}, a.Declared(in))
	}
	in.Attach(id, class, remote{a})
	in.FillDefaults()
	in.SetLocation(e.Location)
	in.SetOwner(e.Owner)
	in.SetVersion(e.Version)
	it := e.Fields.Iter()
	for it.Next() {
		if _, _, err := in.Apply(it.Number(), it.Value()); err != nil {
			return fmt.Errorf("repository: %s: %w", what, err)
		}
	}
	a.NoteCopy(in, "it is from Remote, so call the object, or use Transact")
	return it.Err()
}

func readOnly(verb string, x *do.Object) error {
	return fmt.Errorf("repository: %s %s: %w: it is a copy from Remote; call the object, and let its AI change it", verb, x.ID(), repository.ErrDenied)
}

func (remote) Save(x *do.Object) error                      { return readOnly("save", x) }
func (remote) Commit(_ context.Context, x *do.Object) error { return readOnly("commit", x) }
func (remote) Delete(x *do.Object) error                    { return readOnly("delete", x) }
func (remote) Move(x *do.Object, _ do.Location) error       { return readOnly("move", x) }

// SendEvent sends an event when the other changes of the handler are applied. It is no part of their bundle, so an object that went
// meanwhile does not undo them.
func (r remote) SendEvent(x *do.Object, f *do.Field, arg []byte, to do.Channel) error {
	a, id, class := r.a, x.ID(), x.Class()
	if f.HasValue() {
		return readOnly("send "+f.Name+" of", x)
	}
	m := fields.MapOf(fields.Pair{Number: f.Number, Value: arg})
	if !to.IsZero() {
		return a.sendLater(to, func() { a.SendTo(a.NewObject(id, class), m, to) })
	}
	return a.sendLater(do.ObjectChannel(id), func() {
		a.send(do.ObjectChannel(id), &wire.SetFields{DO: id, Fields: m})
		// The State leaves out the sender.
		if o := a.Objects[id]; o != nil && f.Keywords.Handlers().Any(o.Relation()) {
			a.send(a.channel, &wire.SendFields{DO: id, Fields: m})
		}
	})
}

func (r remote) Call(ctx context.Context, x *do.Object, f *do.Field, arg []byte) ([]byte, error) {
	if err := r.a.CheckLoop("call "+f.Name+" of", x.ID()); err != nil {
		return nil, err
	}
	return r.a.CallObject(ctx, r.a.Absent(x.ID()), f, arg)
}
