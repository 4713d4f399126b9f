package ai

import (
	"context"
	"fmt"
	"math"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// Session lets an AI control a client's session. Its methods wait for the agent, and are called in handlers. After the end
// of the session they fail with CodeGone.
type Session struct {
	r       *Repository
	channel do.Channel
}

// Session returns the session with a channel, which CallerOf returns, too.
func (r *Repository) Session(channel do.Channel) Session { return Session{r, channel} }

// Channel returns the session's channel.
func (s Session) Channel() do.Channel { return s.channel }

func (s Session) ask(ctx context.Context, body func(c uint32) wire.Body) error {
	_, err := s.r.Request(ctx, s.channel, body)
	return err
}

// withdraw is ask for an order that only takes rights away. It goes ahead of the handler's changes.
func (s Session) withdraw(ctx context.Context, body func(c uint32) wire.Body) error {
	return s.r.core.Withdraw(ctx, "request to "+s.channel.String(), s.channel, body)
}

// SetState changes the session's state. Lowering it closes the session's interests.
func (s Session) SetState(ctx context.Context, state wire.SessionState) error {
	order := func(c uint32) wire.Body { return &wire.SetState{Context: c, State: state} }
	if state < wire.StateEstablished {
		return s.withdraw(ctx, order)
	}
	return s.ask(ctx, order)
}

// SetClientID binds the session to an account, by which calls identify it.
func (s Session) SetClientID(ctx context.Context, account do.ID) error {
	return s.ask(ctx, func(c uint32) wire.Body { return &wire.SetClientID{Context: c, Account: account} })
}

// Eject ends the session and tells the client why. It does not wait. The client gets none of the values that the
// handler sets. It still gets the events that were sent to it with SendTo, and for a second the answers to its calls.
// If the handler is undone, the session goes on.
func (s Session) Eject(reason wire.Reason, text string) error {
	return s.r.Send(s.channel, &wire.Eject{Reason: reason, Text: text})
}

// Drop is [Session.Eject] without telling the client why.
func (s Session) Drop() error { return s.r.Send(s.channel, &wire.Drop{}) }

// AddObject makes the session and an object end together.
func (s Session) AddObject(ctx context.Context, id do.ID) error {
	return s.ask(ctx, func(c uint32) wire.Body { return &wire.AddSessionObject{Context: c, DO: id} })
}

// RemoveObject reverts AddObject.
func (s Session) RemoveObject(ctx context.Context, id do.ID) error {
	return s.ask(ctx, func(c uint32) wire.Body { return &wire.RemoveSessionObject{Context: c, DO: id} })
}

// Declare makes an object known to a client that does not see it.
func (s Session) Declare(ctx context.Context, id do.ID, class *do.Class) error {
	return s.ask(ctx, func(c uint32) wire.Body { return &wire.DeclareObject{Context: c, DO: id, Class: class.Number()} })
}

// Undeclare reverts Declare.
func (s Session) Undeclare(ctx context.Context, id do.ID) error {
	return s.ask(ctx, func(c uint32) wire.Body { return &wire.UndeclareObject{Context: c, DO: id} })
}

// Grant replaces the fields of one object that this session may set beyond their keywords. Without names it has
// none.
func (s Session) Grant(ctx context.Context, id do.ID, class *do.Class, names ...string) error {
	numbers := make([]fields.Number, 0, len(names))
	for _, n := range names {
		f := class.FieldByName(n)
		if f == nil {
			return fmt.Errorf("ai: grant %s.%s: %w", class, n, do.ErrNoField)
		}
		numbers = append(numbers, f.Number)
	}
	return s.ask(ctx, func(c uint32) wire.Body { return &wire.SetFieldsSendable{Context: c, DO: id, Fields: numbers} })
}

// Interest opens or alters an interest of the session, regardless of the client's permissions. The agent sets the
// high bit of the handle.
func (s Session) Interest(ctx context.Context, handle uint16, parent do.ID, zones ...do.Zone) error {
	return s.ask(ctx, func(c uint32) wire.Body {
		return &wire.SessionInterest{Context: c, Handle: handle, Parent: parent, Zones: zones}
	})
}

// Follow opens an interest that follows an object which the session owns, as a client's own Follow does.
// RemoveInterest closes it.
func (s Session) Follow(ctx context.Context, handle uint16, id do.ID, outer uint8) error {
	return s.ask(ctx, func(c uint32) wire.Body {
		return &wire.SessionFollow{Context: c, Handle: handle, DO: id, Outer: outer}
	})
}

// PermitInterest replaces the zones below one parent that this session may open and move its objects into, besides
// those that are open to all. The client's interests close if they have a zone that it may no longer open.
func (s Session) PermitInterest(ctx context.Context, parent do.ID, zones ...do.Zone) error {
	order := func(c uint32) wire.Body { return &wire.PermitInterest{Context: c, Parent: parent, Zones: zones} }
	if len(zones) == 0 {
		return s.withdraw(ctx, order)
	}
	return s.ask(ctx, order)
}

// PermitAllInterest permits all zones below the parent.
func (s Session) PermitAllInterest(ctx context.Context, parent do.ID) error {
	return s.ask(ctx, func(c uint32) wire.Body { return &wire.PermitInterest{Context: c, Parent: parent, All: true} })
}

// RemoveInterest closes an interest.
func (s Session) RemoveInterest(ctx context.Context, handle uint16) error {
	return s.withdraw(ctx, func(c uint32) wire.Body { return &wire.RemoveSessionInterest{Context: c, Handle: handle} })
}

// Subscribe makes the session receive a channel's messages.
func (s Session) Subscribe(ctx context.Context, channel do.Channel) error {
	return s.ask(ctx, func(c uint32) wire.Body { return &wire.OpenChannel{Context: c, Channel: channel} })
}

// Unsubscribe reverts Subscribe.
func (s Session) Unsubscribe(ctx context.Context, channel do.Channel) error {
	return s.ask(ctx, func(c uint32) wire.Body { return &wire.CloseChannel{Context: c, Channel: channel} })
}

// PostRemove leaves a message that is sent when the session ends, for whatever reason. It must be idempotent.
func (s Session) PostRemove(ctx context.Context, to do.Channel, body wire.Body) error {
	m := wire.Message{To: []do.Channel{to}, From: s.r.Channel(), Body: body}
	return s.ask(ctx, func(c uint32) wire.Body { return &wire.SessionPostRemove{Context: c, Message: m} })
}

// ClearPostRemoves removes these messages.
func (s Session) ClearPostRemoves(ctx context.Context) error {
	return s.ask(ctx, func(c uint32) wire.Body { return &wire.ClearSessionPostRemoves{Context: c} })
}

// Presence is whether a client is there.
//
// A quiet client may skip one of its heartbeats. That does not count as silence, unless it has been silent for more
// than 6 s. Asking makes it send the next one at once.
type Presence struct {
	Connected bool          // false: the client has lost its connection, and the session waits for it
	Silent    time.Duration // since anything came from the client, which sends something every two seconds
}

// Presence asks whether the client is there. The AI of an object that the session owns learns of it without asking: see
// OnOwnerAway in [do.Registry.Behave].
func (s Session) Presence(ctx context.Context) (Presence, error) {
	a, err := s.address(ctx)
	if err != nil {
		return Presence{}, err
	}
	return Presence{Connected: !a.Away, Silent: time.Duration(a.Silent) * time.Millisecond}, nil
}

// Address returns the network addresses of the client and of the agent's end.
func (s Session) Address(ctx context.Context) (remote, local string, err error) {
	a, err := s.address(ctx)
	if err != nil {
		return "", "", err
	}
	return a.Remote, a.Local, nil
}

func (s Session) address(ctx context.Context) (*wire.NetworkAddress, error) {
	b, err := s.r.Request(ctx, s.channel, func(c uint32) wire.Body { return &wire.GetNetworkAddress{Context: c} })
	if err != nil {
		return nil, err
	}
	if a, ok := b.(*wire.NetworkAddress); ok {
		return a, nil
	}
	return nil, fmt.Errorf("ai: address of %s: unexpected %s", s.channel, b.Type())
}

// Set keeps a text on the session under a name, where all processes find it until the session ends. An empty one removes it. A session
// keeps 16 KiB.
func (s Session) Set(ctx context.Context, name, text string) error {
	return s.ask(ctx, func(c uint32) wire.Body { return &wire.SetSessionData{Context: c, Name: name, Value: text} })
}

// SetBudget limits the traffic to the client to so many bytes a second, at least 1,000. Beyond that, latest values come
// less often, far ones first. Nothing else waits, and neither do the objects that the client owns. It replaces the
// daemon's setting budget for this session, and 0 restores that.
func (s Session) SetBudget(ctx context.Context, bytes int) error {
	if bytes != 0 && bytes < wire.MinBudget {
		return fmt.Errorf("ai: budget of %d bytes a second: %w: the least is %d",
			bytes, fields.ErrRange, wire.MinBudget)
	}

	limit := uint32(min(bytes, math.MaxInt32))
	return s.ask(ctx, func(c uint32) wire.Body { return &wire.SetBudget{Context: c, Bytes: limit} })
}

// Data returns what is kept on the session, by name.
func (s Session) Data(ctx context.Context) (map[string]string, error) {
	b, err := s.r.Request(ctx, s.channel, func(c uint32) wire.Body { return &wire.GetSessionData{Context: c} })
	if err != nil {
		return nil, err
	}
	if d, ok := b.(*wire.SessionData); ok {
		return fields.ReadTexts(d.Data)
	}
	return nil, fmt.Errorf("ai: data of %s: unexpected %s", s.channel, b.Type())
}

// Establish lets the session open interests and use everything that keywords permit.
func (s Session) Establish(ctx context.Context) error { return s.SetState(ctx, wire.StateEstablished) }
