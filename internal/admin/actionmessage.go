package admin

import (
	"context"
	"net/http"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/rights"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/operator/belongings"
	"github.com/otpd/otpd/internal/stored/argtext"
	"github.com/otpd/otpd/internal/stored/messagerow"
	"github.com/otpd/otpd/internal/sys/backoff"
	"github.com/otpd/otpd/internal/sys/sleep"
	"github.com/otpd/otpd/wire"
)

const (
	// deliveryTime is how long a request waits for the game to take an operator's message.
	deliveryTime = 5 * time.Second
	// followTime is how long the message's entry in the audit log waits for that. It is below messagerow.RefusalLife.
	followTime = 10 * time.Minute
)

// sendAction sends an action as a durable message, and waits for its outcome. If the game is slow or down, the request
// is answered before that, and only the audit log gets the outcome.
func (r *Request) sendAction(change Change, target do.ID, a rights.Action, args []byte, seen string) (any, error) {
	text, err := argtext.Typed(a.Arg, args)
	if err != nil {
		return nil, err
	}
	if len(text) > messagerow.MaxArgs {
		return nil, FieldError(http.StatusUnprocessableEntity, a.Name,
			"%s: the argument has %d bytes as JSON, and the limit is %d", a.Name, len(text), messagerow.MaxArgs)
	}

	ctx, cancel := context.WithTimeout(r.Server.Lifetime(), followTime)
	longer := *r
	longer.Request = r.WithContext(ctx)

	late, outcome := make(chan struct{}), make(chan error, 1)
	r.Server.Go(func(context.Context) {
		defer cancel()
		outcome <- longer.Audit(change, func(*Change) error {
			return longer.deliverAction(target, a, text, seen, late)
		})
	})

	select {
	case err := <-outcome:
		return api.Called{}, err
	case <-late:
		return api.Called{Waiting: true}, nil
	case <-r.Context().Done():
		return nil, Errorf(http.StatusGatewayTimeout, "it is not known yet whether %s was sent: look again", a.Name)
	}
}

// deliverAction stores the message of an action, and returns its outcome. It closes late after deliveryTime.
func (r *Request) deliverAction(target do.ID, a rights.Action, args, seen string, late chan<- struct{}) error {
	w, err := r.World()
	if err != nil {
		return err
	}

	var (
		sent    do.ID
		object  *Snapshot
		settled bool
	)
	err = r.inTurn(target, seen, func(o *Snapshot) (err error) {
		object = o
		if sent, err = r.storeAction(w, o, a, args); err != nil {
			return err
		}
		settled, err = r.awaitAction(w, o, sent, deliveryTime)
		return err
	})
	if settled || err != nil {
		return err
	}

	close(late)
	if settled, err = r.awaitAction(w, object, sent, followTime); settled {
		return err
	}
	return Errorf(http.StatusGatewayTimeout, "the game had not taken the message %s yet, which goes on waiting", sent)
}

// storeAction stores the message of an action, unless one of its kind waits for the object, and returns its id.
func (r *Request) storeAction(w *belongings.World, o *Snapshot, a rights.Action, args string) (do.ID, error) {
	class := messagerow.ClassIn(w.Schema)
	if class == nil || !o.HasRow {
		return do.ID{}, Errorf(http.StatusUnprocessableEntity,
			"%s is a message, and %s has no row to take it", a.Name, o.DO)
	}

	waiting, err := w.MessagesTo([]do.ID{o.DO})
	if err != nil {
		return do.ID{}, err
	}
	for _, m := range waiting {
		if m.IsAction() && m.Kind == a.Name && !m.IsRefused() {
			return do.ID{}, Errorf(http.StatusConflict,
				"nothing was done, because a %s by %s is still waiting for the game", a.Name, m.Operator())
		}
	}

	// The method may run on the row or in memory, so the game compares the fields that are the same in both.
	compared := slices.DeleteFunc(seenFields(r.Operator.Role, o.Class), func(n fields.Number) bool {
		f := o.Class.Field(n)
		return !f.Keywords.Has(fields.DB) || f.Save != 0 || (o.Live && OnlyInRow(f))
	})
	now := w.Now().Truncate(time.Microsecond)
	m := messagerow.Row{
		ID: NewID(max(o.DO.Partition(), 1)), Target: o.DO, TargetClass: a.Class.Name(), Kind: a.Name, Args: args,
		Due: now, Next: now, State: messagerow.Waiting,
	}
	m.MakeAction(r.Operator.Name, compared, messagerow.Digest(o.Class, compared, o.Value))

	insert := wire.DBWrite{Kind: wire.DBWriteCreate, DO: m.ID, Class: class.Number(), Fields: m.Fields()}
	_, err = w.Ask(do.ObjectChannel(m.ID), func(context uint32) wire.Body {
		return &wire.Bundle{Context: context, DO: m.ID, Rows: []wire.DBWrite{insert}}
	})
	if err != nil {
		return do.ID{}, err
	}

	w.Notify(&wire.MessagesDue{Targets: []wire.DueTarget{m.Notice()}})
	return m.ID, nil
}

// awaitAction waits for some time until the game has delivered or refused a message. The error is its refusal.
func (r *Request) awaitAction(w *belongings.World, o *Snapshot, id do.ID, limit time.Duration) (settled bool, _ error) {
	pauses := backoff.Doubling{First: 10 * time.Millisecond, Max: time.Second}
	end := time.Now().Add(limit)

	for pause := pauses.First; time.Now().Before(end) && sleep.For(r.Context(), pause); pause = pauses.Next(pause) {
		row, err := w.Get(id)
		if err != nil { // the message is stored, so an outage only delays the answer
			continue
		}
		if row == nil {
			return true, nil
		}

		m := row.Message()
		if !m.IsRefused() {
			continue
		}

		_ = w.DropMessages(m) // or else the game removes it later
		if m.State == messagerow.Stale {
			return true, errStale(o)
		}
		return true, wire.CodeHandler.Err(m.Error)
	}
	return false, nil
}
