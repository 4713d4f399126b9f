package aicore

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/binding"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/rules/rights"
	"github.com/otpd/otpd/wire"
)

// ask is Request without a result.
func (s *State) ask(ctx context.Context, what string, to do.Channel, body func(context uint32) wire.Body) error {
	_, err := s.Request(ctx, what, to, body)
	return err
}

// databaseAgain is after how long the database is asked again while its role moves to another daemon.
const databaseAgain = 50 * time.Millisecond

// Request sends a message with a context and waits for its answer. It is a save point.
func (s *State) Request(
	ctx context.Context, what string, to do.Channel, body func(context uint32) wire.Body,
) (wire.Body, error) {
	for limit := s.Scheduler.Deadline(ctx); ; {
		b, err := s.requestOnce(ctx, what, to, body)
		if !s.awaitsDatabaseRole(ctx, err, limit) {
			return b, err
		}
	}
}

// awaitsDatabaseRole reports whether a request has failed because that role moves, and has then paused for a retry.
func (s *State) awaitsDatabaseRole(ctx context.Context, err error, limit int64) bool {
	var refused *wire.Error
	moves := errors.As(err, &refused) && refused.Code == wire.CodeAway && refused.Text == wire.NoDatabaseRole
	return moves && s.Now() < limit && s.Sleep(ctx, databaseAgain) == nil
}

func (s *State) requestOnce(
	ctx context.Context, what string, to do.Channel, body func(context uint32) wire.Body,
) (wire.Body, error) {
	if s.failure != nil {
		return nil, s.failure
	}

	h, noHandler := s.CurrentHandler() // the request may leave later, while another one runs
	var request wire.Body
	x, err := s.SendRequest(ctx, what, to, s.Scheduler.Deadline(ctx), func(c uint32) (query bool, _ error) {
		request = body(c)
		if noHandler == nil {
			if err := h.MayRequest(request); err != nil {
				return false, err
			}
			h.NoteRequest(request)
			h.Credit(request)
		}

		s.sessions.noteRemoval(request)
		s.send(to, request)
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

// IsMissing asks whether a parent does not exist.
func (s *State) IsMissing(ctx context.Context, parent do.ID) bool {
	b, _ := s.Request(ctx, "look for parent "+parent.String(), do.ObjectChannel(parent), func(c uint32) wire.Body {
		return &wire.GetActivated{Context: c, DO: parent}
	})
	answer, ok := b.(*wire.Activated)
	return ok && !answer.Active
}

// Offline returns the accounts that have no session. All are asked at once.
func (s *State) Offline(ctx context.Context, accounts []do.ID) (offline []do.ID, err error) {
	if s.failure != nil {
		return nil, s.failure
	}
	to := make([]do.Channel, len(accounts))
	for i, id := range accounts {
		to[i] = do.Account(id)
	}
	answers, err := s.SendQueries(ctx, "who is offline", to, func(i int, c uint32) {
		s.send(to[i], &wire.GetNetworkAddress{Context: c})
	})
	for i, answer := range answers {
		if errors.Is(answer.Err, wire.CodeGone) {
			offline = append(offline, accounts[i])
		} else if answer.Err != nil {
			return nil, fmt.Errorf("repository: is %s online: %w", to[i], answer.Err)
		}
	}
	return offline, err
}

// Send sends a message without waiting. Within a handler it leaves when the handler returns nil.
func (s *State) Send(to do.Channel, b wire.Body) error {
	if err := s.CheckLoop("send to", to.ID); err != nil {
		return err
	}

	if eject, ok := b.(*wire.Eject); ok {
		b = s.PublicEject(eject)
	}

	s.sessions.noteRemoval(b)
	return s.addSend(Op{Channel: to, Send: func() { s.send(to, b) }, Ejection: wire.Ejection(to, b)})
}

// sendLater calls send when the running handler's changes are applied, or at once if there is no handler.
func (s *State) sendLater(to do.Channel, send func()) error {
	return s.addSend(Op{Channel: to, Send: send})
}

func (s *State) addSend(p Op) error {
	to := p.Channel
	if err := s.CheckLoop("send to", to.ID); err != nil {
		return err
	}
	if err := s.OnlyFields(); err != nil {
		return fmt.Errorf("repository: send to %s: %w", to, err)
	}

	p.Kind = OpSend
	s.AddOps(nil, p)
	return nil
}

// Withdraw is Request for an order that only takes rights from clients. The handler's changes leave behind it.
func (s *State) Withdraw(ctx context.Context, what string, to do.Channel, body func(context uint32) wire.Body) error {
	ran, err := s.SaveAfter(what, func(ctx context.Context) error { return s.ask(ctx, what, to, body) })
	if ran || err != nil {
		return err
	}
	return s.ask(ctx, what, to, body)
}

// SetOwner gives an object another owner, such as a session, and waits. A client loses the object before the handler's
// changes are sent, and the next owner gets it afterwards.
func (s *State) SetOwner(ctx context.Context, id do.ID, owner do.Channel) error {
	what, to := "set owner of "+id.String(), do.ObjectChannel(id)
	giveTo := func(owner do.Channel) func(uint32) wire.Body {
		return func(c uint32) wire.Body { return &wire.SetOwner{Context: c, DO: id, Owner: owner} }
	}

	if o := s.Objects[id]; o != nil && o.Creating == nil && rights.Owner(o.Owner) && o.Owner != owner {
		before := o.Owner
		taken, err := s.SaveAfter(what, func(ctx context.Context) error {
			return s.ask(ctx, what, to, giveTo(do.Channel{}))
		})
		if err != nil && taken {
			s.send(to, giveTo(before)(0))
		}
		if err != nil {
			return err
		}
	}
	return s.ask(ctx, what, to, giveTo(owner))
}

// SetAI gives an object another AI, and waits.
func (s *State) SetAI(ctx context.Context, id do.ID, ai do.Channel) error {
	return s.ask(ctx, "set AI of "+id.String(), do.ObjectChannel(id), func(c uint32) wire.Body {
		return &wire.SetAI{Context: c, DO: id, AI: ai}
	})
}

// Unload writes the unwritten changes of a stored object and removes it from memory, and waits.
func (s *State) Unload(ctx context.Context, id do.ID) error {
	return s.ask(ctx, "unload "+id.String(), do.ObjectChannel(id), func(c uint32) wire.Body {
		return &wire.Unload{Context: c, DO: id}
	})
}

// remote is the binding.Link of a copy of an object. It sends events and calls to the object's State, and changes
// nothing.
type remote struct{ s *State }

// Remote fills in with the present values of an object of the world, and lets events and calls be sent through it.
func (s *State) Remote(ctx context.Context, id do.ID, in *binding.Instance) error {
	what := "remote " + id.String()
	absent := fmt.Errorf("repository: %s: %w", what, &wire.Error{Code: wire.CodeNoObject})
	if id.IsZero() {
		return absent
	}
	b, err := s.Request(ctx, what, do.ObjectChannel(id),
		func(c uint32) wire.Body { return &wire.GetAll{Context: c, DO: id} })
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
	class, want := s.Schema().ByNumber(e.Class), s.Schema().Class(s.Declared(in).Name())
	if class == nil || want == nil || !class.IsA(want) {
		return fmt.Errorf("repository: %s: %w: it is no %s", what, &wire.Error{Code: wire.CodeNoClass}, s.Declared(in))
	}
	in.Attach(id, class, remote{s})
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
	s.NoteCopy(in, "it is from Remote, so call the object, or use Transact")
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
	s, id, class := r.s, x.ID(), x.Class()
	if f.HasValue() {
		return readOnly("send "+f.Name+" of", x)
	}
	m := fields.MapOf(fields.Pair{Number: f.Number, Value: arg})
	if !to.IsZero() {
		return s.sendLater(to, func() { s.SendTo(s.NewObject(id, class), m, to) })
	}
	return s.sendLater(do.ObjectChannel(id), func() {
		s.send(do.ObjectChannel(id), &wire.SetFields{DO: id, Fields: m})
		// The State leaves out the sender.
		if o := s.Objects[id]; o != nil && f.Keywords.Handlers().Any(o.Relation()) {
			s.send(s.channel, &wire.SendFields{DO: id, Fields: m})
		}
	})
}

func (r remote) Call(ctx context.Context, x *do.Object, f *do.Field, arg []byte) ([]byte, error) {
	if err := r.s.CheckLoop("call "+f.Name+" of", x.ID()); err != nil {
		return nil, err
	}
	return r.s.CallObject(ctx, r.s.Writes.absent(x.ID()), f, arg)
}
