package accounts

import (
	"context"
	"errors"
	"fmt"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// characterKey is the name under which a session's data has the id that was last given to Play.
const characterKey = "otpd.character"

// Play does for one stored object what [Config].Objects does at a login, for a game whose players first choose a character. It is called in
// the handler of a player's call, after the game has checked that the character is that player's. p has its id and location, and no AI or
// owner. This process becomes its AI, the caller's session its owner, and it ends with that session.
//
// A session plays one character at a time: the one of an earlier Play leaves the world first, as at a logout. If that is the same one, nothing
// happens. If an earlier session still has the character, Play waits for it to go, up to Config.ObjectsTime or the call's deadline.
// If that session has ended and left it behind, Play removes it first.
//
// A caller without an account is refused with the code Denied. Play waits for logins of the account, so Config.Objects cannot call it.
func (u *AuthUD) Play(ctx context.Context, p ai.Place) error {
	who := u.caller(ctx)
	if who.Channel.Kind != do.KindSession || who.Account.IsZero() {
		return refused(wire.CodeDenied, "login required")
	}
	if !ownPlace(p) {
		return fmt.Errorf("accounts: play %s: %w", p.ID, ErrObjects)
	}
	p.Owner = who.Channel
	err := u.locks.lock(ctx, who.Account)
	if err == nil {
		defer u.locks.unlock(who.Account)
		err = u.play(ctx, p)
	}
	if err != nil {
		err = fmt.Errorf("accounts: play %s: %w", p.ID, err)
		u.logFailure(ctx, "accounts: a character could not enter the world", who.Channel, err)
	}
	return err
}

func (u *AuthUD) play(ctx context.Context, p ai.Place) error {
	session := u.repo.Session(p.Owner)
	old, err := u.character(ctx, session)
	if err != nil {
		return err
	}
	if old == p.ID { // the process that activated it may have died before this step
		return u.sessions.deleteWithSession(ctx, p.Owner, old)
	}
	if !old.IsZero() {
		if err := (&clusterSessions{u.repo}).release(ctx, p.Owner, old); err != nil {
			return err
		}
		// It leaves with the next wait, also if the session has ended meanwhile.
		if err := u.repo.Send(do.ObjectChannel(old), &wire.DeleteRAM{DO: old}); err != nil {
			return err
		}
	}
	if err := session.Set(ctx, characterKey, p.ID.String()); err != nil {
		return err
	}
	if err := u.activateObject(ctx, p.Owner, p, u.now().Add(u.cfg.ObjectsTime)); err != nil {
		return err
	}
	u.counts.activated.Add(1)
	return nil
}

// character returns the character that a session has in the world, or zero.
func (u *AuthUD) character(ctx context.Context, session ai.Session) (do.ID, error) {
	data, err := session.Data(ctx)
	if err != nil || data[characterKey] == "" {
		return do.ID{}, err
	}
	id, err := do.ParseID(data[characterKey])
	if err != nil {
		return do.ID{}, err
	}
	owner, err := u.repo.OwnerOf(ctx, id)
	if errors.Is(err, wire.CodeNoObject) || err == nil && owner != session.Channel() {
		return do.ID{}, nil
	}
	return id, err
}
