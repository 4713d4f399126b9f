package accounts

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/internal/sys/backoff"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/wire"
)

// Objects returns the stored objects that are active while an account is logged in, and their places. It runs as a handler
// of the login: it may wait, and create the rows of a new account. Its error refuses the login. So does an object
// whose field Account has another account.
//
//	func(ctx context.Context, who auth.Identity) ([]ai.Place, error) {
//		id, err := avatarOf(ctx, repo, who.Account)
//		return []ai.Place{{ID: id, At: home}}, err
//	}
//
// The objects are activated in order before the login is answered. The session is their owner. This process is their AI, unless a
// place has NoAI: then the AI of the object's map runs it, from the login on and after each move to another map. While no process runs that
// map, the login fails with the code NoAI.
//
// When the session ends, for whatever reason, OnBeforeLeave runs. Then OnDelete does, or OnDisable for a persistent
// class, and changed db fields are written.
// The account's next login waits for that, up to Config.ObjectsTime, even if another process ran the objects. An object that is still
// owned by a session which has ended is removed in the same way by the next login.
type Objects func(ctx context.Context, who auth.Identity) ([]ai.Place, error)

// ErrObjects is wrapped by errors about a place that Objects must not return. They are logged, and the player is not told the details.
var ErrObjects = errors.New("wrong ai.Place")

// checkPlace returns what is wrong with the place of an account's object.
func checkPlace(p ai.Place) error {
	var fault string
	switch {
	case p.ID.IsZero():
		fault = "ID is missing: set it to the id of the stored object"
	case !p.AI.IsZero():
		fault = "AI is set: leave it out, and set NoAI if the AI of the map is to run the object"
	case !p.Owner.IsZero():
		fault = "Owner is set: leave it out, since the session becomes the owner"
	case p.NoAI && p.At.IsZero():
		fault = "NoAI needs At: set it to a location on the map whose AI is to run the object"
	default:
		return nil
	}
	return wrongPlace(fault)
}

func wrongPlace(fault string) error {
	return fmt.Errorf("%w: %s (%w)", ErrObjects, fault, refused(wire.CodeHandler, "the game has a bug, which its log describes"))
}

// Pauses between attempts to activate an object that the previous session still has.
const (
	firstLook = 10 * time.Millisecond
	lastLook  = 200 * time.Millisecond
)

var lookPauses = backoff.Doubling{First: firstLook, Max: lastLook}

// orphanTime is how long the owner of an object has to be gone before a login removes the object. Until then the agent's own deletion
// may be on its way, and would hit the object's next life; or another agent may be adopting the session.
const orphanTime = time.Second

// activateObjects activates the account's objects for a session: all of them, or none.
func (s *service) activateObjects(ctx context.Context, a *account, session do.Channel) ([]ai.Place, error) {
	if s.cfg.Objects == nil {
		return nil, nil
	}
	places, err := s.cfg.Objects(ctx, a.identity())
	if err == nil { // it may have inserted the first avatar
		err = s.commit(ctx)
	}
	if err != nil {
		return nil, fmt.Errorf("accounts: objects of %s: %w", a.name, err)
	}
	for i, p := range places {
		err := checkPlace(p)
		if err == nil {
			err = s.checkAccount(ctx, p.ID, a.id)
		}
		if errors.Is(err, errAnothers) {
			err = wrongPlace("the field Account of " + p.ID.String() + " has another account")
		}
		if err != nil {
			return nil, fmt.Errorf("accounts: objects of %s: place %d from Config.Objects: %w", a.name, i, err)
		}
	}
	end := s.now().Add(s.cfg.ObjectsTime)
	for i, p := range places {
		p.Owner = session
		if err := s.activateObject(ctx, a.id, p, end); err != nil {
			s.unloadObjects(ctx, session, places[:i])
			return nil, fmt.Errorf("accounts: object %s of %s: %w", p.ID, a.name, err)
		}
		s.counts.activated.Add(1)
	}
	return places, nil
}

// activateObject activates one object and makes it end with the session. This process may die after any step, so the session's agent
// is told first what to clean up.
func (s *service) activateObject(ctx context.Context, account do.ID, p ai.Place, end time.Time) error {
	session := p.Owner
	if err := s.sessions.deleteIfOwnedAtEnd(ctx, session, p.ID); err != nil {
		return err
	}
	if err := s.acquire(ctx, session, p, end); err != nil {
		return err
	}

	err := s.checkAccount(ctx, p.ID, account) // it may have been sold since the first check
	if err == nil {
		err = s.sessions.deleteWithSession(ctx, session, p.ID)
	}
	if err != nil {
		s.unloadObjects(ctx, session, []ai.Place{p})
	}
	return err
}

// tenure says who has an active object.
type tenure struct {
	owner do.Channel
	ended bool // the owner is another session, and no agent has it
	here  bool // the owner is the session that asks, and this process is the AI
}

// acquire activates an object for a session. If it is still active, its previous session is ending, or a login was interrupted.
func (s *service) acquire(ctx context.Context, session do.Channel, p ai.Place, end time.Time) error {
	if left, ok := loop.TimeLeft(ctx, s.now()); ok && left > 0 {
		if last := s.now().Add(left - left/10); last.Before(end) { // so that the caller hears the reason
			end = last
		}
	}
	var last tenure
	var since time.Time
	for pause := firstLook; ; pause = lookPauses.Next(pause) {
		err := s.sessions.activate(ctx, p)
		if !errors.Is(err, wire.CodeActive) {
			if outcomeUnknown(err) || errors.Is(err, errNoMap) {
				s.unloadObjects(ctx, session, []ai.Place{p})
			}
			return err
		}
		t, err := s.sessions.tenureOf(ctx, session, p.ID)
		if t != last {
			last, since = t, s.now()
		}
		switch {
		case err != nil:
		case t.here:
			return nil
		case t.owner == session:
			err = s.sessions.unload(ctx, session, p.ID)
		case t.ended && s.now().Sub(since) >= orphanTime:
			s.log.Info("accounts: removing an object that an ended session has left in the world", "do", p.ID, "session", t.owner)
			err = s.sessions.deleteOrphan(ctx, t.owner, p.ID)
		}
		if err != nil && !errors.Is(err, wire.CodeNoObject) {
			return err
		}
		if !s.now().Before(end) {
			return fmt.Errorf("%w, owned by %s", errStillActive, t.owner)
		}
		s.endTurn(session) // other logins need not wait for this account's last session
		if err := s.sleep(ctx, pause); err != nil {
			return err
		}
	}
}

var errStillActive = refused(wire.CodeExists, "the account's objects from its last session are still in the world")

// logFailure logs why a player who has proved who they are cannot play. It is a warning unless somebody has refused that on purpose,
// the player has left, or this process is ending.
func (s *service) logFailure(ctx context.Context, text string, session do.Channel, err error) {
	level := slog.LevelInfo
	switch {
	case errors.Is(err, ai.ErrClosed):
	case errors.Is(err, ErrObjects):
		level = slog.LevelError
	case errors.Is(err, errStillActive), errors.Is(err, errNoMap), wire.HasCode(err, isOutage),
		errors.Is(err, ai.ErrUnanswered), errors.Is(err, context.DeadlineExceeded):
		level = slog.LevelWarn
	}
	s.log.Log(ctx, level, text, "session", session, "err", err)
}

// isOutage is Code.Temporary without the refusals that a busy server makes on purpose, and without unknown outcomes,
// which a canceled login has, too.
func isOutage(c wire.Code) bool {
	return c.Temporary() && !c.OutcomeUnknown() && c != wire.CodeOverload && c != wire.CodeNotReady
}

// outcomeUnknown reports whether the request may have been done in spite of its error.
func outcomeUnknown(err error) bool {
	return errors.Is(err, ai.ErrUnanswered) || wire.HasCode(err, wire.Code.OutcomeUnknown) ||
		errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded)
}

// unloadObjects unloads the objects of a login that failed. The login's own deadline may have passed. If this process is
// ending, they go with the session.
func (s *service) unloadObjects(ctx context.Context, session do.Channel, places []ai.Place) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*agentTime)
	defer cancel()
	for _, p := range places {
		if err := s.sessions.unload(ctx, session, p.ID); err != nil && !errors.Is(err, ai.ErrClosed) {
			s.log.Warn("accounts: could not unload the objects of a login", "do", p.ID, "session", session, "err", err)
		}
	}
}

// errNoMap is for an object that is active, and was to get the AI of its map. Its player would see nothing, and get no answers.
var errNoMap = refused(wire.CodeNoAI, "the map is not running")

func (s *clusterSessions) activate(ctx context.Context, p ai.Place) error {
	if _, err := s.r.Activate(ctx, p.ID, p); err != nil || !p.NoAI {
		return err
	}
	runs, err := s.r.AIOf(ctx, p.ID)
	if err == nil && runs.IsZero() {
		return errNoMap
	}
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

// deleteIfOwnedAtEnd is safe for an object that another session has. deleteWithSession replaces it.
func (s *clusterSessions) deleteIfOwnedAtEnd(ctx context.Context, session do.Channel, id do.ID) error {
	ctx, cancel := context.WithTimeout(ctx, agentTime)
	defer cancel()
	m := wire.Message{To: []do.Channel{do.ObjectChannel(id)}, From: session, Body: &wire.DeleteRAM{DO: id, Owned: true}}
	_, err := s.r.Request(ctx, session, func(c uint32) wire.Body { return &wire.SessionPostRemove{Context: c, Message: m} })
	return err
}

func (s *clusterSessions) tenureOf(ctx context.Context, session do.Channel, id do.ID) (tenure, error) {
	owner, err := s.r.OwnerOf(ctx, id)
	switch {
	case err != nil || owner.Kind != do.KindSession:
		return tenure{owner: owner}, err
	case owner == session:
		runs, err := s.r.AIOf(ctx, id)
		return tenure{owner: owner, here: runs == s.r.Channel()}, err
	}
	_, err = s.address(ctx, owner)
	refusal, _ := errors.AsType[*wire.Error](err) // an agent that is silent may still have it
	ended := refusal != nil && refusal.Code == wire.CodeGone && refusal.Text != wire.LoggingOut
	return tenure{owner: owner, ended: ended}, nil
}

// deleteOrphan does what the end of the owner's session would have done. It looks once more, since another process may have been faster.
func (s *clusterSessions) deleteOrphan(ctx context.Context, owner do.Channel, id do.ID) error {
	now, err := s.r.OwnerOf(ctx, id)
	if err != nil || now != owner {
		return err
	}

	limited, cancel := context.WithTimeout(ctx, agentTime)
	defer cancel()
	_, err = s.r.Request(limited, do.ObjectChannel(id), func(c uint32) wire.Body {
		return &wire.DeleteRAM{Context: c, DO: id, Logout: true}
	})
	if errors.Is(err, ai.ErrUnanswered) { // its State waits for OnBeforeLeave, and the caller goes on looking
		return nil
	}
	return err
}

// release lets a session outlive an object. The object still ends with the session.
func (s *clusterSessions) release(ctx context.Context, session do.Channel, id do.ID) error {
	ctx, cancel := context.WithTimeout(ctx, agentTime)
	defer cancel()
	if err := s.deleteIfOwnedAtEnd(ctx, session, id); err != nil {
		return err
	}
	return s.r.Session(session).RemoveObject(ctx, id)
}

// unload leaves an object of another session alone: an activation without an answer may have been refused.
func (s *clusterSessions) unload(ctx context.Context, session do.Channel, id do.ID) error {
	late := s.release(ctx, session, id)
	owner, err := s.r.OwnerOf(ctx, id)
	if err == nil && (owner == session || owner.Kind != do.KindSession) {
		err = s.r.Unload(ctx, id)
	}
	if err != nil && !errors.Is(err, wire.CodeNoObject) {
		return errors.Join(err, late)
	}
	return nil
}

// characterKey is the name under which a session's data has the id that was last given to Play.
const characterKey = "otpd.character"

// Play does for one stored object what [Config].Objects does at a login, for a game whose players first choose a character. It is called in
// the handler of a player's call. p has the character's id and location, and no AI or
// owner. This process becomes its AI, or with NoAI that of its map. The caller's session becomes its owner, and it ends with that session.
//
// A session plays one character at a time: the one of an earlier Play leaves the world first, as at a logout. If that is the same one, nothing
// happens. If an earlier session still has the character, Play waits for it to go, up to Config.ObjectsTime or the call's deadline.
// If that session has ended and left it behind, Play removes it first.
//
// A caller without an account is refused with the code Denied. So is an object whose field Account is neither zero nor
// the caller's account. Play does not check the object's class.
//
// Play waits for logins of the account, so Config.Objects cannot call it.
func (u *AuthUD) Play(ctx context.Context, p ai.Place) error {
	who := u.caller(ctx)
	if who.Channel.Kind != do.KindSession || who.Account.IsZero() {
		return refused(wire.CodeDenied, "login required")
	}
	err := checkPlace(p)
	if p.Owner = who.Channel; err == nil {
		err = u.locks.lock(ctx, who.Account)
	}
	if err == nil {
		defer u.locks.unlock(who.Account)
		err = u.play(ctx, who.Account, p)
	}
	if err != nil {
		err = fmt.Errorf("accounts: play %s: %w", p.ID, err)
		u.logFailure(ctx, "accounts: a character could not enter the world", who.Channel, err)
	}
	return err
}

func (u *AuthUD) play(ctx context.Context, account do.ID, p ai.Place) error {
	if err := u.checkAccount(ctx, p.ID, account); err != nil {
		return err
	}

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
		if err := u.repo.Send(do.ObjectChannel(old), &wire.DeleteRAM{DO: old, Logout: true}); err != nil {
			return err
		}
	}
	if err := session.Set(ctx, characterKey, p.ID.String()); err != nil {
		return err
	}
	if err := u.activateObject(ctx, account, p, u.now().Add(u.cfg.ObjectsTime)); err != nil {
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
