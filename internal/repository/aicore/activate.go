package aicore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/binding"
	"github.com/otpd/otpd/internal/class/persist"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/wire"
)

// Activate loads an object from the database into a place, and waits until it has entered with its children. If this AI
// ran it before, its last writes go first. If somebody else is loading it, CodeActive comes after the same wait.
func (s *State) Activate(ctx context.Context, id do.ID, p Place, override fields.Map) (any, error) {
	p, err := s.suitStored(ctx, p, id)
	if err != nil {
		return nil, err
	}
	if err := s.awaitEarlierLife(ctx, id); err != nil {
		return nil, err
	}
	if s.ClusterSchema.Traits().Persistent && (p.At.IsZero() || p.Owner.Kind == do.KindSession) {
		was, err := s.wakePlaceOf(ctx, id)
		if p.At = cmp.Or(was, p.At); err != nil {
			return nil, fmt.Errorf("repository: activate %s: %w", id, err)
		}
	}

	comesHere, err := s.activateAt(ctx, id, p, override)
	if err != nil && !errors.Is(err, wire.CodeActive) {
		return nil, err
	}

	// The object is active whatever becomes of this wait. A look at children that are still missing has its own error.
	_ = s.Zones.awaitChildren(ctx, id, min(s.Scheduler.Deadline(ctx), s.Now()+int64(wakePatience)))
	if !comesHere {
		return nil, err
	}
	if s.Objects[id] == nil { // it has gone during that wait
		return nil, fmt.Errorf("repository: activate %s: %w", id, repository.ErrNoObject)
	}
	return s.Arrived(ctx, id)
}

// awaitEarlierLife waits until the row of an object has what this process has written. It is a save point.
func (s *State) awaitEarlierLife(ctx context.Context, id do.ID) error {
	if err := s.AwaitRows(ctx, "activate "+id.String(), Reading{ID: id}); err != nil {
		return err
	}
	if err := s.Scheduler.SavePoint("activate " + id.String()); err != nil {
		// the earlier life may end while that waits
		return err
	}
	if err := s.lastWrites.wait(ctx, id); err != nil {
		return fmt.Errorf("repository: activate %s: %w", id, err)
	}
	return nil
}

// activateAt loads an object into exactly the location of p. It reports whether this process gets the object.
func (s *State) activateAt(ctx context.Context, id do.ID, p Place, override fields.Map) (comesHere bool, _ error) {
	ai, owner := p.AI, p.Owner
	if ai.IsZero() && !p.NoAI {
		ai = s.channel
	}
	if owner.IsZero() && !p.NoAI {
		owner = s.channel
	}

	err := s.askToActivate(ctx, wire.Activate{
		DO: id, Class: wire.AnyClass, Location: p.At, AI: ai, Owner: owner, Fields: override,
	})
	if err != nil {
		return false, err
	}
	if err := s.checkActivated(ctx, id); err != nil {
		return false, fmt.Errorf("repository: activate %s: %w", id, errors.Join(err, s.Unload(ctx, id)))
	}

	s.confirmPlace(id)
	if o := s.Objects[id]; o != nil && o.Runs && ai == s.channel && !persist.ComesWithZone(o.Class) {
		o.s.transits.keepsAI(o)
	}
	if ai != s.channel && owner != s.channel {
		return false, nil
	}

	_, err = s.Arrived(ctx, id)
	return err == nil, err
}

// askToActivate sends an Activate. A State refuses that at once while it serves an earlier one, which may yet fail. So
// the refusal only counts when the object has turned out to be active.
func (s *State) askToActivate(ctx context.Context, b wire.Activate) error {
	for end := s.Scheduler.Deadline(ctx); ; {
		err := s.ask(ctx, "activate "+b.DO.String(), do.ObjectChannel(b.DO), func(c uint32) wire.Body {
			request := b
			request.Context = c
			return &request
		})
		if refused, ok := errors.AsType[*wire.Error](err); !ok || refused.Text != wire.StillLoading {
			return err
		}

		switch _, notActive := s.AIOf(ctx, b.DO); { // this question waits behind the earlier Activate
		case notActive == nil:
			return err
		case !errors.Is(notActive, wire.CodeNoObject):
			return notActive
		case s.Now() >= end:
			return fmt.Errorf("repository: activate %s: %w", b.DO, &wire.Error{Code: wire.CodeTimeout})
		}
	}
}

// AIOf asks for the AI of an object, which may have none. The error is CodeNoObject if the object is not in memory.
func (s *State) AIOf(ctx context.Context, id do.ID) (do.Channel, error) {
	b, err := s.Request(ctx, "find the AI of "+id.String(), do.ObjectChannel(id), func(c uint32) wire.Body {
		return &wire.GetAI{Context: c, DO: id}
	})
	if answer, ok := b.(*wire.GetAIResp); ok {
		return answer.AI, nil
	}
	return do.Channel{}, err
}

// confirmPlace has the running handler's answer wait for the location that it has given a persistent item.
func (s *State) confirmPlace(id do.ID) {
	h, err := s.CurrentHandler()
	if err != nil || !s.ClusterSchema.Traits().Persistent {
		return
	}

	if o := s.Objects[id]; o == nil || persist.ComesWithZone(o.Class) { // another process may have got the object
		h.AwaitsRowOf(id)
	}
}

// checkActivated refuses an object of a class that can only be a row. Asking for the class beforehand would load each
// row twice. No handler runs for such an object meanwhile, because AIs give it no Go object.
func (s *State) checkActivated(ctx context.Context, id do.ID) error {
	game := s.Config.Registry
	if o := s.Objects[id]; o != nil {
		return binding.CheckActive(game, o.Class.Name())
	}

	onlyRows := func(c *do.Class) bool { return binding.CheckActive(game, c.Name()) != nil }
	if !slices.ContainsFunc(s.ClusterSchema.Classes(), onlyRows) {
		return nil
	}

	number, _ := s.askClass(ctx, id) // without an answer, the object's AI reports the mistake
	if class := s.ClusterSchema.ByNumber(number); class != nil {
		return binding.CheckActive(game, class.Name())
	}
	return nil
}

// Arrived waits until an object is in this repository, and returns its Go object. It is a save point.
func (s *State) Arrived(ctx context.Context, id do.ID) (any, error) {
	if s.Objects[id] == nil {
		err := s.Scheduler.SavePoint("await " + id.String())
		for end := s.Scheduler.Deadline(ctx); err == nil && s.Objects[id] == nil; {
			err = s.Arrivals.WaitFor(ctx, &s.Scheduler, id, end)
		}
		if err != nil {
			return nil, err
		}
	}
	if x := s.Find(id); x != nil {
		return x, nil
	}
	if o, game := s.Objects[id], s.Config.Registry; o != nil && game != nil &&
		game.Schema().Class(o.Class.Name()) == nil {
		return nil, fmt.Errorf("repository: await %s: %w: this program has not registered its class %s",
			id, repository.ErrNoObject, o.Class)
	}
	return nil, fmt.Errorf("repository: await %s: %w", id, repository.ErrNoObject)
}
