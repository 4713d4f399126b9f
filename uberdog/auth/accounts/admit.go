package accounts

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/wire"
)

// Sessions says how many sessions an account may have.
type Sessions uint8

// The policies.
const (
	KickOld   Sessions = iota // one: a login ends the other session, with reason 100
	RefuseNew                 // one: a login is refused (CodeExists) while there is a session
	AllowMany                 // as many as there are logins
)

// ErrSessions is wrapped by errors about a word that names no policy.
var ErrSessions = errors.New("want kick, refuse or allow")

var sessionsNames = [...]string{"kick", "refuse", "allow"}

// String is "kick", "refuse" or "allow".
func (p Sessions) String() string { return sessionsNames[min(int(p), len(sessionsNames)-1)] }

// MarshalText is String.
func (p Sessions) MarshalText() ([]byte, error) { return []byte(p.String()), nil }

// UnmarshalText reads what String writes: for flags and configuration files.
func (p *Sessions) UnmarshalText(b []byte) error {
	for i, name := range sessionsNames {
		if string(b) == name {
			*p = Sessions(i)
			return nil
		}
	}
	return fmt.Errorf("accounts: sessions %q: %w", b, ErrSessions)
}

// admit gives a session its account, by the policy of Config.Sessions.
func (s *service) admit(ctx context.Context, a *account, from loginAttempt) (auth.Identity, error) {
	if err := s.checkBanned(a); err != nil {
		return auth.Identity{}, err
	}
	if err := s.locks.lock(ctx, a.id); err != nil {
		return auth.Identity{}, fmt.Errorf("accounts: admit %s: %w", a.name, err)
	}
	defer s.locks.unlock(a.id)
	var err error
	if s.cfg.Sessions == AllowMany {
		err = s.admitAnother(ctx, a, from.session, from.proof)
	} else {
		err = s.admitOnly(ctx, a, from.session, from.proof)
	}
	if err != nil {
		err = fmt.Errorf("accounts: admit %s: %w", a.name, err)
		s.logFailure(ctx, "accounts: a login failed", from.session, err)
		return auth.Identity{}, err
	}
	s.counts.admitted.Add(1)
	s.forgetMaker(a)
	return a.identity(), nil
}

// admitAgain answers a login to the account that the session has already: the answer was lost, or the client's Login has failed at a later
// step. If the process of the first login has died in bind, the session is not established yet.
func (s *service) admitAgain(ctx context.Context, a *account) (auth.Identity, error) {
	if !a.identity().Has(auth.RoleBanned) {
		if err := s.sessions.bind(ctx, s.caller(ctx).Channel, a.id); err != nil {
			return auth.Identity{}, fmt.Errorf("accounts: admit %s: %w", a.name, err)
		}
	}
	s.forgetMaker(a)
	return a.identity(), nil
}

// checkBanned refuses an account that was banned when it was read.
func (s *service) checkBanned(a *account) error {
	if !a.identity().Has(auth.RoleBanned) {
		return nil
	}
	s.counts.denied.Add(1)
	return refused(wire.CodeDenied, a.ban.Message())
}

// admitAnother binds the session beside others of the account. Then it reads the account again: a ban that came before the
// session was bound could not end it.
func (s *service) admitAnother(ctx context.Context, a *account, session do.Channel, p proof) error {
	// A session can ask for a token as soon as it is bound, so a proof that has long been void must not get that far.
	now, err := s.store.byID(ctx, a.id)
	if err != nil {
		return err
	}
	if err := p.check(ctx, now); err != nil {
		return err
	}

	if err := s.sessions.bind(ctx, session, a.id); err != nil {
		return err
	}
	now, err = s.store.byID(ctx, a.id)
	if err == nil {
		*a = *now
		err = s.checkBanned(a)
	}
	if err == nil {
		err = p.check(ctx, a)
	}
	if err != nil {
		err = errors.Join(err, s.sessions.kick(session, wire.ReasonKicked, ""))
		_, _ = s.sessions.address(ctx, session) // this wait sends the kick, which the error would undo
	}
	return err
}

// admitOnly makes the session the account's only one. The account's row names that session, its holder, and changes only by
// compare-and-set, so this holds for several processes, too. Each login ends the session that it replaces as holder; the last
// one stays.
func (s *service) admitOnly(ctx context.Context, a *account, session do.Channel, p proof) error {
	if s.cfg.Sessions == KickOld {
		// There may be sessions from a time when the policy was AllowMany, of which the row knows nothing. This comes before the
		// row is changed: later it could end a session that has replaced this one.
		if err := s.sessions.kick(do.Account(a.id), wire.ReasonLoggedInElsewhere, ""); err != nil {
			return err
		}
	}
	err := s.update(ctx, a, func() error {
		if err := s.checkBanned(a); err != nil { // it may have been banned since; a later kick finds the holder
			return err
		}
		if err := p.check(ctx, a); err != nil {
			return err
		}
		before := a.holder
		if s.cfg.Sessions == RefuseNew && !before.IsZero() && before != session.ID && s.sessions.alive(ctx, do.Session(before), a.id) {
			s.counts.refusedNew.Add(1)
			return refused(wire.CodeExists, "the account is logged in elsewhere")
		}
		a.holder = session.ID
		if before.IsZero() || before == session.ID {
			return nil
		}
		// It is ended before the row forgets it. If its login was interrupted, it may own the objects, and only the row names it.
		err := s.sessions.kick(do.Session(before), wire.ReasonLoggedInElsewhere, "")
		_, _ = s.sessions.address(ctx, do.Session(before)) // any answer follows the order, which a crash could lose on its way
		return err
	})
	if err != nil {
		return err
	}
	if err := s.startSession(ctx, a, session); err != nil {
		// This wait also sends what the error must not undo.
		if late := s.sessions.clearHolder(ctx, session, a.id); late != nil && !errors.Is(late, wire.CodeConflict) {
			err = errors.Join(err, late)
		}
		return err
	}
	return nil
}

// startSession activates the account's objects, and binds the new session.
func (s *service) startSession(ctx context.Context, a *account, session do.Channel) error {
	if err := s.sessions.clearHolderAtEnd(ctx, session, a.id); err != nil {
		return err
	}
	brought, err := s.activateObjects(ctx, a, session)
	if err != nil {
		return err
	}

	err = s.sessions.bind(ctx, session, a.id)
	mayBeBound := outcomeUnknown(err)
	if mayBeBound { // its agent may have died, and another one has adopted it
		err = s.sessions.bind(ctx, session, a.id)
	}
	if err != nil {
		s.unloadObjects(ctx, session, brought)
		if mayBeBound { // it would be logged in without its objects, and without being the holder
			err = errors.Join(err, s.sessions.kick(session, wire.ReasonInternal, "the login was not finished"))
		}
	}
	return err
}

// accountLocks makes handlers that concern the same account run one after the other. Its owner is the repository's loop.
type accountLocks struct {
	waiting map[do.ID][]*lockWaiter // an entry for each locked account, with the handlers that wait for it in order
	wait    func(ctx context.Context, what string, start func(done func(error))) error
}

// lockWaiter is a handler that waits for a lock.
type lockWaiter struct {
	granted bool // it has the lock
	resume  func(error)
}

// lock waits for the lock of an account. With an error the caller does not have it.
func (t *accountLocks) lock(ctx context.Context, id do.ID) error {
	queue, taken := t.waiting[id]
	if !taken {
		t.waiting[id] = nil
		return nil
	}
	me := &lockWaiter{}
	err := t.wait(ctx, "wait for another login of the account", func(done func(error)) {
		me.resume = done
		t.waiting[id] = append(queue, me)
	})
	if err != nil {
		t.cancel(id, me)
	}
	return err
}

// cancel removes a waiter. If it was given the lock meanwhile, the next one gets it.
func (t *accountLocks) cancel(id do.ID, me *lockWaiter) {
	if me.granted {
		t.unlock(id)
		return
	}
	if i := slices.Index(t.waiting[id], me); i >= 0 {
		t.waiting[id] = slices.Delete(t.waiting[id], i, i+1)
	}
}

// unlock passes the lock on to the handler that has waited longest.
func (t *accountLocks) unlock(id do.ID) {
	queue := t.waiting[id]
	if len(queue) == 0 {
		delete(t.waiting, id)
		return
	}
	t.waiting[id] = queue[1:]
	queue[0].granted = true
	queue[0].resume(nil)
}
