package chaos

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository/loop"
)

// loginWait is how long an action waits for its player's login.
const loginWait = 2 * time.Second

var (
	errUnfinished = errors.New("it has not returned")
	errOffline    = errors.New("the player could not log in")
)

// user is a player through all sessions.
type user struct {
	w        *world
	name     string
	rand     *rand.Rand // for logins
	registry *do.Registry
	token    string   // of the guest account
	session  *session // the latest one
}

// session is one connection of a user.
type session struct {
	client  *client.Repository // nil if there was no connection
	me      *any               // what Login has returned
	err     error              // of the login; errUnfinished while that runs
	running int                // actions that have not returned
}

func (s *session) connected() bool { return s.client != nil && s.client.Err() == nil }

func (s *session) loggingIn() bool { return s.connected() && errors.Is(s.err, errUnfinished) }

func (s *session) playing() bool { return s.connected() && s.err == nil }

// beginLogin connects, and starts the game's Login.
func (u *user) beginLogin() {
	c, err := client.Dial(u.w.Context(u.name), "", client.Config{Registry: u.registry})
	if err != nil {
		u.session = &session{err: err}
		return
	}

	s := &session{client: c, err: errUnfinished}
	u.session = s
	u.run(u.rand, func(ctx context.Context, p *Player) { s.me, s.err = u.w.cfg.Login(ctx, p) })
}

// logIn logs the user in if necessary, and reports whether the user plays within a time.
func (u *user) logIn(limit time.Duration) bool {
	if !u.session.playing() && !u.session.loggingIn() {
		u.logOut()
		u.beginLogin()
	}

	u.w.await(limit, func() bool { return !u.session.loggingIn() })
	return u.session.playing()
}

func (u *user) logOut() {
	if u.w.control.Connected(u.name) {
		u.w.Disconnect(u.name)
	}
	if u.session.client != nil {
		u.session.client.Close()
	}
}

// act starts an action, and does not wait for it.
func (u *user) act(e *event, twice bool) {
	online := u.logIn(loginWait)

	entry := u.w.note("%s: %s", u.name, e.action)
	entry.action = e.action
	if !online {
		entry.outcomes = []error{errOffline}
		return
	}

	entry.outcomes = []error{errUnfinished}
	if twice {
		entry.outcomes = append(entry.outcomes, errUnfinished)
	}

	s := u.session
	for i := range entry.outcomes {
		s.running++
		u.run(rand.New(rand.NewPCG(e.seed, 0)), func(ctx context.Context, p *Player) {
			if i == 0 { // the second click sends the same
				u.w.acting[loop.HandlerOf(ctx)] = entry
			}
			entry.outcomes[i] = u.w.cfg.Actions[e.action](ctx, p, s.me)
			s.running--
		})
	}
}

// run starts a function of the test as a handler of the user's client.
func (u *user) run(random *rand.Rand, f func(context.Context, *Player)) {
	p := &Player{Name: u.name, Client: u.session.client, Rand: random, user: u}

	// Do fails only if the session has ended, and then the outcome remains errUnfinished.
	_ = p.Client.Do(func(ctx context.Context) error {
		defer u.w.t.catchPanic()
		f(ctx, p)
		return nil
	})
}

// logInAll fails the test if a player is locked out of a healthy world.
func (w *world) logInAll() {
	for _, u := range w.users {
		w.mustLogIn(u)
	}
}

func (w *world) mustLogIn(u *user) {
	for end := w.Now().Add(patience); !u.logIn(patience); w.pass(5 * time.Second) {
		if w.Now().After(end) {
			w.t.stop("login", "%s cannot log in, although no fault is under way: Login: %v", u.name, u.session.err)
		}
	}
}

// actionsHaveReturned ignores those of sessions that have ended.
func (w *world) actionsHaveReturned() bool {
	return !slices.ContainsFunc(w.users, func(u *user) bool { return u.session.running > 0 && u.session.connected() })
}

func (w *world) logOutAll() {
	for _, u := range w.users {
		u.logOut()
	}
}
