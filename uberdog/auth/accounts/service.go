package accounts

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/stored/accountrow"
	"github.com/otpd/otpd/internal/stored/sanctions"
	"github.com/otpd/otpd/internal/sys/attempts"
	"github.com/otpd/otpd/uberdog"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/wire"
)

// account is a stored account.
type account struct {
	id      do.ID
	row     uint64 // its version
	name    string // the key that it is found by: see accountrow.Key
	hash    string // empty: no password
	created time.Time
	roles   []string
	ban     accountrow.Ban // counts only with the role banned
	holder  do.ID          // the session that is logged in
	tokens  []auth.StoredToken
	label   string // the name to show, if it differs from the key
	maker   do.ID  // the session that has created it, until a login to it has been answered: see again.go

	hadLabel bool // its row has a label, which an empty one must overwrite
	renamed  bool // its objects are to hear of its name when it is stored
}

// displayName is the name as its owner wrote it.
func (a *account) displayName() string { return accountrow.DisplayName(a.name, a.label) }

// isNamed reports whether a name that a player has typed is the account's.
func (a *account) isNamed(typed string) bool {
	name, err := accountrow.Spelled(typed)
	return err == nil && accountrow.Key(name) == a.name
}

func (a *account) identity() auth.Identity {
	return auth.Identity{Account: a.id, Name: a.displayName(), Roles: a.roles, Created: a.created}
}

// store keeps the accounts. Its methods wait, as calls do, and return the database's errors: CodeNoObject, CodeUnique,
// CodeConflict, CodeAway.
type store interface {
	byName(ctx context.Context, name string) (*account, error)
	byID(ctx context.Context, id do.ID) (*account, error)
	// create sets a's id and row. CodeUnique: the name is taken.
	create(ctx context.Context, a *account) error
	// put stores a and raises its row version, or fails with CodeConflict if the row has changed.
	put(ctx context.Context, a *account) error
}

// sessionControl is what logins need of the agents and states. Methods with a context wait.
type sessionControl interface {
	// address returns the network address of a session's client.
	address(ctx context.Context, session do.Channel) (string, error)
	// alive reports whether the session exists, and the account is logged in.
	alive(ctx context.Context, session do.Channel, account do.ID) bool
	// kick ends the sessions of an account, or one session, by channel. It is sent with the next wait.
	kick(to do.Channel, reason wire.Reason, text string) error
	// bind gives a session its account and establishes it.
	bind(ctx context.Context, session do.Channel, account do.ID) error
	// clearHolderAtEnd makes the session's agent clear the account's holder when the session ends, for whatever reason.
	// clearHolder does it at once.
	clearHolderAtEnd(ctx context.Context, session do.Channel, account do.ID) error
	clearHolder(ctx context.Context, session do.Channel, account do.ID) error
	// activate loads a stored object; CodeActive: it is active already. deleteWithSession makes it end with the session.
	// unload takes both back.
	activate(ctx context.Context, p ai.Place) error
	deleteWithSession(ctx context.Context, session do.Channel, id do.ID) error
	unload(ctx context.Context, session do.Channel, id do.ID) error
	// deleteIfOwnedAtEnd makes the session's agent delete an object when the session ends, if the session owns it then.
	deleteIfOwnedAtEnd(ctx context.Context, session do.Channel, id do.ID) error
	// accountOf returns the value of an object's field Account, whether or not it is active. It is zero without one.
	accountOf(ctx context.Context, id do.ID) (do.ID, error)
	// tenureOf says who has an object that a session wants. deleteOrphan deletes it from memory if it still has that owner.
	tenureOf(ctx context.Context, session do.Channel, id do.ID) (tenure, error)
	deleteOrphan(ctx context.Context, owner do.Channel, id do.ID) error
}

// service implements the calls of Auth. Its methods run as handlers on the repository's loop, which owns it.
type service struct {
	cfg            Config // with defaults
	store          store
	sessions       sessionControl
	hasher         *hasher
	hashing        *workQueue
	authenticating *issuerQueues
	names          attempts.Limiter
	addresses      attempts.Limiter
	newGuests      attempts.Limiter // by address
	logins         *loginsUD        // nil without Config.Logins
	locks          accountLocks
	turns          loginTurns
	loggingIn      map[do.Channel]bool // sessions with a login under way
	log            *slog.Logger
	counts         counts
	now            func() time.Time
	caller         func(ctx context.Context) uberdog.Caller
	// waiting tells a session its place in the queue. It is sent with the next wait.
	waiting func(session do.Channel, p auth.Place)
	// offload runs fn on another goroutine while the handler waits.
	offload func(ctx context.Context, what string, fn func() error) error
	sleep   func(ctx context.Context, d time.Duration) error
	// commit waits until the database has what the game has changed in the running handler.
	commit func(ctx context.Context) error
	// afterAnswer runs fn as a handler of its own, when the running one has ended.
	afterAnswer func(fn func(ctx context.Context))
	// linkedTo returns the account that another process has linked a login to, or nil. It is used without logins.
	linkedTo func(ctx context.Context, who Subject) (*account, error)
	// linkedKeys returns the keys of the logins that any process has linked to an account.
	linkedKeys func(ctx context.Context, account do.ID) ([]string, error)
	// sanctions reads or changes mutes and former logins.
	sanctions func(ctx context.Context, request sanctions.Request) ([]sanctions.Entry, error)
	// deletionGoesOn reports whether a deletion has sent hooks, and so continues without another call.
	deletionGoesOn func(ctx context.Context, account do.ID) (bool, error)
	// callOffDeletion takes back the hooks of an account that has lost the lock of its deletion.
	callOffDeletion func(ctx context.Context, account do.ID) error
}

// refused makes an error whose text the client sees.
func refused(code wire.Code, text string) error { return &wire.Error{Code: code, Text: text} }

func wrongPassword() error { return refused(wire.CodeDenied, "the name or the password is wrong") }

func loggedIn() error { return refused(wire.CodeDenied, "this session is already logged in") }

func nameTaken() error {
	return refused(wire.CodeUnique, "the name is taken, or looks too much like one that is")
}

// loginAttempt is a login that has begun.
type loginAttempt struct {
	session do.Channel
	network string
	proof   proof // nil for a sign-up that has created the account
}

// beginLogin checks that the caller is a session without an account, since a session keeps its account for life, and that
// its address has not tried too often. The session cannot begin another login until end is called.
func (s *service) beginLogin(ctx context.Context) (c loginAttempt, end func(), err error) {
	who := s.caller(ctx)
	switch {
	case who.Channel.Kind != do.KindSession:
		return loginAttempt{}, nil, refused(wire.CodeDenied, "only client sessions can log in")
	case !who.Account.IsZero():
		return loginAttempt{}, nil, loggedIn()
	case s.loggingIn[who.Channel]:
		return loginAttempt{}, nil, refused(wire.CodeNotReady, "this session is already logging in")
	}
	s.loggingIn[who.Channel] = true
	end = func() {
		delete(s.loggingIn, who.Channel)
		s.endTurn(who.Channel)
	}
	if err := s.takeTurn(ctx, who.Channel); err != nil {
		end()
		return loginAttempt{}, nil, err
	}

	c.session = who.Channel
	if c.network, err = s.countAddress(ctx, c.session); err != nil {
		end()
		return loginAttempt{}, nil, err
	}
	return c, end, nil
}

// countAddress counts an attempt for the network that a session comes from, and returns that network.
func (s *service) countAddress(ctx context.Context, session do.Channel) (string, error) {
	if s.addresses.Burst < 1 {
		return "", nil
	}
	remote, err := s.sessions.address(ctx, session)
	if err != nil {
		return "", fmt.Errorf("accounts: %w", err)
	}
	from := network(remote)
	if wait := s.addresses.Take(from, s.now()); wait > 0 {
		s.counts.limitedAddress.Add(1)
		return "", auth.Busy(wire.CodeRate, "too many attempts from this address", wait)
	}
	return from, nil
}

// tryName counts an attempt for a name, whether or not such an account exists.
func (s *service) tryName(name string) error {
	if wait := s.names.Take(name, s.now()); wait > 0 {
		s.counts.limitedName.Add(1)
		return auth.Busy(wire.CodeRate, "too many attempts for this name", wait)
	}
	return nil
}

// OnRegister makes an account and logs in.
func (s *service) OnRegister(ctx context.Context, c auth.Credentials) (auth.Identity, error) {
	if s.cfg.NoPasswords {
		return auth.Identity{}, refused(wire.CodeDenied, "sign-up is disabled")
	}
	if a, err := s.accountSoFar(ctx); err != nil {
		return auth.Identity{}, err
	} else if a != nil && s.canSignUp(a) {
		return s.signUpGuest(ctx, a, c)
	} else if a != nil && a.isNamed(c.Name) {
		return s.signUpAgain(ctx, a, c)
	}
	from, end, err := s.beginLogin(ctx)
	if err != nil {
		return auth.Identity{}, err
	}
	defer end()
	a, err := s.newAccount(ctx, from.session, c)
	if err != nil {
		return auth.Identity{}, err
	}
	a.maker = from.session.ID
	if err := s.store.create(ctx, a); err != nil {
		if errors.Is(err, wire.CodeUnique) {
			return s.continueSignUp(ctx, a.name, c.Password, from)
		}
		s.names.GiveBack(a.name) // as in OnLogin
		return auth.Identity{}, fmt.Errorf("accounts: register %s: %w", a.displayName(), err)
	}
	s.counts.registered.Add(1)
	return s.admit(ctx, a, from)
}

// newAccount checks a name and hashes a password. It stores nothing.
func (s *service) newAccount(ctx context.Context, session do.Channel, c auth.Credentials) (*account, error) {
	a, err := s.namedAccount(c.Name)
	if err != nil {
		return nil, err
	}
	if err := s.tryName(a.name); err != nil {
		return nil, err
	}
	if err := s.hash(ctx, session, c.Password, &a.hash); err != nil {
		return nil, err
	}
	return a, nil
}

// stamp returns the time in the precision of the database.
func (s *service) stamp() time.Time { return s.now().UTC().Truncate(time.Microsecond) }

// OnLogin logs in by password. An unknown name takes as long as a wrong password, and gets the same answer.
func (s *service) OnLogin(ctx context.Context, c auth.Credentials) (auth.Identity, error) {
	if s.cfg.NoPasswords {
		return auth.Identity{}, errNoPasswords()
	}
	if a, err := s.accountSoFar(ctx); err != nil {
		return auth.Identity{}, err
	} else if a != nil && a.isNamed(c.Name) {
		return s.admitAgain(ctx, a)
	}
	from, end, err := s.beginLogin(ctx)
	if err != nil {
		return auth.Identity{}, err
	}
	defer end()
	name, err := accountrow.Spelled(c.Name)
	if err != nil { // no account can have it
		s.counts.denied.Add(1)
		return auth.Identity{}, wrongPassword()
	}
	name = accountrow.Key(name)
	if err := s.tryName(name); err != nil {
		return auth.Identity{}, err
	}
	a, err := s.store.byName(ctx, name)
	if err != nil && !errors.Is(err, wire.CodeNoObject) {
		s.names.GiveBack(name) // no password was tried, and clients repeat their logins during an outage
		return auth.Identity{}, fmt.Errorf("accounts: log in %s: %w", name, err)
	}
	v, err := s.check(ctx, from.session, a, c.Password)
	switch {
	case err != nil:
		return auth.Identity{}, err
	case !v.ok:
		s.counts.denied.Add(1)
		return auth.Identity{}, wrongPassword()
	}
	s.names.Reset(name)
	s.addresses.GiveBack(from.network)
	from.proof = s.passwordProof(from.session, c.Password, a.hash, v)
	if v.rehashed != "" {
		// If this fails, the next login tries again.
		old := a.hash
		err = s.update(ctx, a, func() error {
			if a.hash == old {
				a.hash = v.rehashed
			}
			return nil
		})
		if err != nil {
			s.log.Warn("accounts: could not store the upgraded password hash", "do", a.id, "err", err)
		}
	}
	return s.admit(ctx, a, from)
}

// OnChangePassword asks for the old password, too: an open session does not prove who uses it.
func (s *service) OnChangePassword(ctx context.Context, c auth.PasswordChange) (auth.Identity, error) {
	a, err := s.callersAccount(ctx)
	if err != nil {
		return auth.Identity{}, err
	}
	if a.hash == "" {
		return auth.Identity{}, refused(wire.CodeDenied, "this account has no password")
	}
	if err := s.confirmPassword(ctx, a, c.Old, "the old password is wrong"); err != nil {
		return auth.Identity{}, err
	}
	session := s.caller(ctx).Channel
	var hash string
	if err := s.hash(ctx, session, c.New, &hash); err != nil {
		return auth.Identity{}, err
	}
	old := a.hash
	err = s.update(ctx, a, func() error {
		if a.hash != old {
			return refused(wire.CodeConflict, "the password was changed meanwhile")
		}
		a.hash, a.tokens = hash, nil
		return nil
	})
	if err != nil {
		return auth.Identity{}, fmt.Errorf("accounts: change password of %s: %w", a.id, err)
	}
	return a.identity(), nil
}

// confirmPassword checks the password of a session that is logged in. If it is wrong, the player is told refusal.
func (s *service) confirmPassword(ctx context.Context, a *account, password, refusal string) error {
	if err := s.tryName(a.name); err != nil {
		return err
	}

	v, err := s.check(ctx, s.caller(ctx).Channel, a, password)
	if err != nil {
		return err
	}
	if !v.ok {
		s.counts.denied.Add(1)
		return refused(wire.CodeDenied, refusal)
	}

	s.names.Reset(a.name)
	return nil
}

// callersAccount loads the account of the calling session.
func (s *service) callersAccount(ctx context.Context) (*account, error) {
	who := s.caller(ctx)
	if who.Account.IsZero() {
		return nil, refused(wire.CodeDenied, "login required")
	}
	a, err := s.store.byID(ctx, who.Account)
	if err != nil {
		return nil, fmt.Errorf("accounts: load %s: %w", who.Account, err)
	}
	return a, nil
}

// accountSoFar returns the account that the caller of a login has already, or nil. If the database is away, the caller is told that, and
// tries again: it would take "already logged in" for final.
func (s *service) accountSoFar(ctx context.Context) (*account, error) {
	a, err := s.callersAccount(ctx)
	if errors.Is(err, wire.CodeDenied) || errors.Is(err, wire.CodeNoObject) {
		return nil, nil
	}
	return a, err
}

// updateTries is how often update repeats a change after a conflict with another process.
const updateTries = 16

// update changes an account and stores it. change runs again on the newest row if another process was faster.
func (s *service) update(ctx context.Context, a *account, change func() error) error {
	for range updateTries {
		if err := change(); err != nil {
			return err
		}
		err := s.store.put(ctx, a)
		if !errors.Is(err, wire.CodeConflict) {
			return err
		}
		now, err := s.store.byID(ctx, a.id)
		if err != nil {
			return err
		}
		*a = *now
	}
	return refused(wire.CodeConflict, "too many concurrent changes to the account")
}

// hash hashes a password on another goroutine.
func (s *service) hash(ctx context.Context, session do.Channel, password string, into *string) error {
	var made string
	err := s.offloadQueued(ctx, s.hashing, session, s.hasher.need(s.hasher.decoy), "hash a password", func() (err error) {
		made, err = s.hasher.make(password)
		return err
	})
	if err == nil { // otherwise the other goroutine may still write made
		*into = made
	}
	return err
}

// check compares a password on another goroutine. For a nil account it takes as long, and fails.
func (s *service) check(ctx context.Context, session do.Channel, a *account, password string) (checkResult, error) {
	stored := ""
	if a != nil {
		stored = a.hash
	}
	want, err := s.hasher.hashToCheck(stored)
	if err != nil {
		return checkResult{}, fmt.Errorf("accounts: account %s: %w", a.id, err)
	}
	var v checkResult
	err = s.offloadQueued(ctx, s.hashing, session, s.hasher.need(want), "check a password", func() (err error) {
		v, err = s.hasher.check(want, password)
		return err
	})
	if err != nil { // the other goroutine may still write v
		return checkResult{}, err
	}
	return v, nil
}

// offloadQueued runs fn on another goroutine when the queue allows it. Meanwhile the client is told its place in the queue,
// or when to try again if the queue is too long.
func (s *service) offloadQueued(ctx context.Context, queue *workQueue, session do.Channel, need uint64, what string, fn func() error) error {
	s.endTurn(session) // this queue sets the pace from here on, and a silent provider must not hold up other logins

	place, ahead, wait, err := queue.reserve(need)
	if err != nil {
		return auth.Busy(wire.CodeOverload, ErrBusy.Error(), wait)
	}
	if ahead > 0 {
		s.waiting(session, auth.Place{Ahead: uint32(ahead), Wait: wait})
	}
	err = s.offload(ctx, what, func() error {
		if err := place.begin(); err != nil {
			return err
		}
		defer place.end()
		return fn()
	})
	if err != nil {
		place.cancel()
		return fmt.Errorf("accounts: %s: %w", what, err)
	}
	return nil
}
