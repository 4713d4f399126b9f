package accounts

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/wire"
)

// Objects returns the stored objects that are active while an account is logged in, and their places. It runs as a handler
// of the login: it may wait, and create the rows of a new account. Its error refuses the login.
//
//	func(ctx context.Context, who auth.Identity) ([]ai.Place, error) {
//		id, err := avatarOf(ctx, repo, who.Account)
//		return []ai.Place{{ID: id, At: home}}, err
//	}
//
// The objects are activated in order before the login is answered. This process is their AI, and the session their owner.
// When the session ends, for whatever reason, OnDelete runs and changed db fields are written. The account's next login waits
// for that, up to Config.ObjectsTime, even if another process ran the objects.
type Objects func(ctx context.Context, who auth.Identity) ([]ai.Place, error)

// ErrObjects is wrapped by errors about a place that Objects must not return.
var ErrObjects = errors.New("an account's object has an id, this process as its AI and the session as its owner")

func ownPlace(p ai.Place) bool { return !p.ID.IsZero() && p.AI.IsZero() && p.Owner.IsZero() && !p.NoAI }

// Pauses between attempts to activate an object that the previous session still has.
const (
	firstLook = 10 * time.Millisecond
	lastLook  = 200 * time.Millisecond
)

// activateObjects activates the account's objects for a session: all of them, or none.
func (s *service) activateObjects(ctx context.Context, a *account, session do.Channel) ([]ai.Place, error) {
	if s.cfg.Objects == nil {
		return nil, nil
	}
	places, err := s.cfg.Objects(ctx, a.identity())
	if err != nil {
		return nil, fmt.Errorf("accounts: objects of %s: %w", a.name, err)
	}
	for i, p := range places {
		if !ownPlace(p) {
			return nil, fmt.Errorf("accounts: objects of %s: %w: number %d", a.name, ErrObjects, i)
		}
	}
	end := s.now().Add(s.cfg.ObjectsTime)
	for i, p := range places {
		p.Owner = session
		if err := s.activateObject(ctx, session, p, end); err != nil {
			s.unloadObjects(ctx, session, places[:i])
			return nil, fmt.Errorf("accounts: object %s of %s: %w", p.ID, a.name, err)
		}
		s.counts.activated.Add(1)
	}
	return places, nil
}

// activateObject activates one object and makes it end with the session. If it is still active, its previous session is ending.
func (s *service) activateObject(ctx context.Context, session do.Channel, p ai.Place, end time.Time) error {
	for pause := firstLook; ; pause = min(2*pause, lastLook) {
		err := s.sessions.activate(ctx, p)
		if err == nil {
			break
		}
		if !errors.Is(err, wire.CodeActive) {
			if outcomeUnknown(err) {
				s.unloadObjects(ctx, session, []ai.Place{p})
			}
			return err
		}
		if !s.now().Before(end) {
			return refused(wire.CodeExists, "the account's objects from its last session are still in the world")
		}
		if err := s.sleep(ctx, pause); err != nil {
			return err
		}
	}
	err := s.sessions.deleteWithSession(ctx, session, p.ID)
	if err != nil {
		s.unloadObjects(ctx, session, []ai.Place{p})
	}
	return err
}

// outcomeUnknown reports whether the request may have been done in spite of its error.
func outcomeUnknown(err error) bool {
	return errors.Is(err, ai.ErrUnanswered) || errors.Is(err, wire.CodeUnknown) || errors.Is(err, wire.CodeLinkLost) ||
		errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded)
}

// unloadObjects unloads the objects of a login that failed. The login's own deadline may have passed.
func (s *service) unloadObjects(ctx context.Context, session do.Channel, places []ai.Place) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*agentTime)
	defer cancel()
	for _, p := range places {
		if err := s.sessions.unload(ctx, session, p.ID); err != nil {
			s.log.Warn("accounts: could not unload the objects of a login", "do", p.ID, "session", session, "err", err)
		}
	}
}

func (s *clusterSessions) activate(ctx context.Context, p ai.Place) error {
	_, err := s.r.Activate(ctx, p.ID, p)
	return err
}

// deleteWithSession makes the session's agent delete the object at its end.
func (s *clusterSessions) deleteWithSession(ctx context.Context, session do.Channel, id do.ID) error {
	ctx, cancel := context.WithTimeout(ctx, agentTime)
	defer cancel()
	if err := s.r.Session(session).AddObject(ctx, id); err != nil {
		return err
	}
	if here, err := s.r.IsActive(ctx, id); err != nil || here {
		return err
	}
	return refused(wire.CodeGone, "it went at once")
}

// unload first removes the object from the session, which would otherwise end with it.
func (s *clusterSessions) unload(ctx context.Context, session do.Channel, id do.ID) error {
	limited, cancel := context.WithTimeout(ctx, agentTime)
	defer cancel()
	late := s.r.Session(session).RemoveObject(limited, id)
	if err := s.r.Unload(ctx, id); err != nil && !errors.Is(err, wire.CodeNoObject) {
		return errors.Join(err, late)
	}
	return nil
}
