package sim

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/otpd/otpd/clientagent"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository/clientcore"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/wire"
)

// resident is a player with an account, who logs in, plays, leaves and comes back.
type resident struct {
	t      *town
	name   string
	trades bool // its calls need the database
	ticket bool // it has no password
	stays  bool // it repeats a login that has failed in the same session
	idles  bool // once it has played in a session, it does nothing

	client   *clientcore.Client // nil: its program does not run
	cable    *cable
	at       string // the address of that
	dialling bool
	calls    int   // that are open
	errand   bool  // one of them holds up the next
	next     int64 // when it makes the next one
	session  do.ID // in which it has played
	played   int64 // when it last did. The time in which it stays away by choice does not count
	made     int   // calls
	cheer    cheer // the last one that was answered
	logins   int   // after which it has played
}

// dialTime is the deadline that the program gives client.Dial. Before its first welcome a client does not look for another agent.
const dialTime = 3 * second

// come starts the resident's program.
func (r *resident) come() {
	t, w := r.t, r.t.w
	if t.closed {
		return
	}
	a := pick(w, w.agents)
	if !a.reachable() {
		w.after(dialEvery, r.come)
		return
	}
	r.client = clientcore.NewClient(clientcore.Config{
		Registry: w.game, Report: func(err error) { w.note(r.name, "report: %v", err) },
		Returns: true, Login: r.login,
	})
	r.dialling = false
	r.connect(a)
	r.run(func() { r.client.Start(w.now) })
	first := r.cable
	w.after(dialTime, func() {
		if r.client != nil && r.cable == first && r.client.Session().IsZero() && !first.left {
			r.leave(false)
		}
	})
}

func (r *resident) login(ctx context.Context) error {
	c, session := r.client, r.client.Session()
	for {
		err := r.signIn(ctx)
		if err == nil || !r.stays || c.Sleep(ctx, 500*time.Millisecond) != nil || r.client != c || c.Session() != session {
			return err
		}
	}
}

func (r *resident) signIn(ctx context.Context) error {
	x, err := r.client.UberDOG(auth.ID())
	if err != nil {
		return err
	}
	a, login := x.(*auth.Auth), auth.Login{Name: r.name, Password: "correct horse"}
	if r.ticket {
		_, err = a.Enter.Call(ctx, auth.Ticket{Text: r.name})
	} else if _, err = a.SignIn.Call(ctx, login); errors.Is(err, wire.CodeDenied) && r.logins == 0 {
		_, err = a.SignUp.Call(ctx, login)
	}
	r.answered("login", err)
	if errors.Is(err, wire.CodeDenied) && r.logins > 0 {
		r.t.w.problem("the login of %s is denied: %v", r.name, err)
	}
	return err
}

// answered takes note of the end of a call.
func (r *resident) answered(call string, err error) {
	if err != nil {
		r.t.w.note(r.name, "%s: %v", call, err)
	}
}

// run calls f on the client's loop, and sends its output. A program whose session has failed starts again.
func (r *resident) run(f func()) {
	f()
	r.cable.send(r.client.TakeOutput().Stream)
	if err := r.client.Err(); err != nil {
		r.t.w.note(r.name, "ends: %v", err)
		r.keepsSession(do.ID{}, err)
		r.leave(true)
	}
}

// keepsSession checks that one fault does not end a session.
func (r *resident) keepsSession(now do.ID, why error) {
	if r.session != now && !r.session.IsZero() && !r.t.rough {
		r.t.w.problem("%s has lost its session: %v", r.name, why)
	}
	r.session = now
}

// leave ends the program, and starts it again after a while. Without a goodbye the agent hears nothing of it.
func (r *resident) leave(goodbye bool) {
	w, c := r.t.w, r.client
	r.client, r.session = nil, do.ID{}
	r.cable.abandon()
	if goodbye {
		r.cable.close(true)
	}
	c.Close()
	if r.calls != 0 {
		w.problem("%s has ended, and %d of its calls have not", r.name, r.calls)
	}
	away := 200*ms + w.within(2500*ms)
	r.played += away
	w.after(away, r.come)
}

// hero returns the resident's hero, or nil.
func (r *resident) hero() *Hero {
	if r.client.SessionState() != wire.StateEstablished {
		return nil
	}
	for _, v := range r.client.View() {
		if h, ok := r.client.Find(v.ID).(*Hero); ok && v.Owned {
			return h
		}
	}
	return nil
}

func (r *resident) tick() {
	w := r.t.w
	if r.client == nil {
		return
	}
	r.run(func() { r.client.Tick(w.now) })
	if r.client == nil {
		return
	}
	r.stayConnected()
	if r.errand || w.now < r.next {
		return
	}
	if r.idle() {
		r.played = w.now
		return
	}
	r.next = w.now + 100*ms + w.within(500*ms)
	if h := r.hero(); h != nil {
		r.act(h)
	}
}

// idle reports whether the resident has nothing to do, and no reason to doubt its session.
func (r *resident) idle() bool {
	c := r.client
	return r.idles && r.t.w.playing && !r.session.IsZero() && r.session == c.Session() && !c.Away() && !c.Doubtful()
}

func (r *resident) act(h *Hero) {
	t, w := r.t, r.t.w
	n := w.rand.IntN(100)
	switch {
	case r.session != r.client.Session() || w.now-r.played > second || !w.playing:
		r.call("cheer", &h.Cheer, true)
	case n < 3 && (r.trades || w.now > t.strained):
		w.note(r.name, "leaves")
		r.leave(w.chance(70))
	case n < 10:
		r.call("dig", &h.Dig, true)
	case !r.trades || n < 40:
		r.call("cheer", &h.Cheer, true)
	case n < 55:
		r.call("post", &h.Post, true)
	case n < 70:
		if r.call("who", &h.Who, false); r.client != nil {
			r.call("cheer", &h.Cheer, true)
		}
	case n < 80:
		r.call("work", &h.Work, true)
	default:
		r.call("rank", &h.Rank, false)
	}
}

// call makes a call. If the resident waits for it, its success counts as playing.
func (r *resident) call(name string, c *do.Call[struct{}, uint32], waits bool) {
	r.calls++
	r.errand = waits
	r.made++
	client, made := r.client, cheer{number: r.made, session: r.client.Session()}
	r.run(func() {
		client.Do(context.Background(), func(ctx context.Context) (err error) {
			if made.count, err = c.Call(ctx, struct{}{}); err == nil && (name == "who" || name == "cheer") {
				r.cheered(made)
			}
			return err
		}, func(err error) {
			r.calls--
			r.errand = r.errand && !waits
			r.answered(name, err)
			if err != nil || !waits || r.client != client {
				return
			}
			if r.session != client.Session() {
				r.logins++
				r.t.met.Logins++
			}
			r.keepsSession(client.Session(), errors.New("it plays in another one"))
			r.played = r.t.w.now
		})
	})
}

// cheer is a call that has raised the hero's count.
type cheer struct {
	number  int // among the resident's calls
	count   uint32
	session do.ID
}

// cheered checks that a player's calls take effect in their order, also if one has given way to a stuck handler.
func (r *resident) cheered(c cheer) {
	if last := r.cheer; last.session == c.session && (last.count == c.count || last.number < c.number != (last.count < c.count)) {
		r.t.w.problem("call %d of %s has made the count %d, and call %d has made it %d", last.number, r.name, last.count, c.number, c.count)
	}
	r.cheer = c
}

// These constants, stayConnected and awaitWelcome follow client/redial.go.
const (
	dialEvery   = 250 * ms
	welcomeTime = 3 * second
)

func (r *resident) stayConnected() {
	w, c := r.t.w, r.client
	needed := func() bool { return r.client == c && (c.Away() || c.Doubtful()) }
	if r.dialling || !needed() {
		return
	}
	r.dialling = true
	var attempt func(n int)
	attempt = func(n int) {
		if !needed() {
			r.dialling = r.dialling && r.client != c
			return
		}
		where := r.where()
		i := slices.IndexFunc(w.agents, func(a *agent) bool { return addr(a.place) == where[n%len(where)] && a.reachable() })
		if i < 0 {
			w.after(dialEvery/2+w.within(dialEvery), func() { attempt(n + 1) })
			return
		}
		r.dialling = false
		r.cable.abandon()
		r.cable.close(false)
		r.run(func() {
			c.Lost(errSilent, w.now)
			r.connect(w.agents[i])
			c.Connected(false, w.now)
		})
		r.awaitWelcome(c)
	}
	wait := int64(0)
	if n := c.Refusals(); n > 0 {
		wait = min(dialEvery<<min(n-1, 10), 2*second)
		wait = wait/2 + w.within(wait)
	}
	w.after(wait, func() { attempt(0) })
}

// awaitWelcome gives up the present connection if no session begins on it.
func (r *resident) awaitWelcome(c *clientcore.Client) {
	w, cable := r.t.w, r.cable
	w.after(welcomeTime<<min(c.Refusals(), 3), func() {
		if r.client == c && r.cable == cable && !cable.left && !c.Ready() {
			cable.abandon()
			r.run(func() { c.Lost(errSilent, w.now) })
		}
	})
}

// where returns the addresses to dial, the best one first.
func (r *resident) where() (all []string) {
	c := r.client
	if c.Returns() {
		own := cmp.Or(c.ReturnTo(), r.at)
		all = append([]string{own}, slices.DeleteFunc(slices.Clone(c.Heirs()), func(s string) bool { return s == own })...)
		if !c.Elsewhere() {
			return all
		}
	} else if to := c.MoveTo(); to != "" {
		all = append(all, to)
	}
	for i := range r.t.w.agents {
		if addr(i) != r.at {
			all = append(all, addr(i))
		}
	}
	return append(all, r.at)
}

// cable is a resident's connection. Unlike a line it has no oracle of its frames, which could not follow an adoption.
type cable struct {
	r        *resident
	agent    *agent
	id       do.ID
	up, down int64 // when what was written last arrives
	left     bool  // the client hears nothing of it any more
	silent   bool  // nothing passes any more
}

func (a *agent) reachable() bool { return !a.gone && a.w.now >= a.unreachable }

func (r *resident) connect(a *agent) {
	w := r.t.w
	c := &cable{r: r, agent: a, id: do.NewID(0, w.now/ms, w.rand.Uint64())}
	w.name(c.id, r.name+".")
	r.cable, r.at, a.cables[c.id] = c, addr(a.place), c
	token := make([]byte, wire.TokenSize)
	for i := range token {
		token[i] = byte(w.rand.Uint32())
	}
	c.toAgent(&wire.SessionOpened{Session: c.id, Remote: r.name, Local: a.name, Token: token})
}

func (c *cable) toAgent(b wire.Body) {
	w := c.agent.w
	c.up = max(c.up, w.now+w.delay())
	w.at(c.up, func() {
		if c.silent = c.silent || !c.agent.reachable(); !c.silent {
			c.agent.step(wire.Message{Body: b})
		}
	})
}

func (c *cable) toClient(f func()) {
	w := c.agent.w
	c.down = max(c.down, w.now+w.delay())
	w.at(c.down, func() {
		if c.silent = c.silent || w.now < c.agent.unreachable; !c.silent && !c.left {
			c.r.run(f)
		}
	})
}

func (c *cable) send(stream []byte) {
	if len(stream) > 0 && !c.left {
		c.agent.w.frames("", c.r.name, c.agent.name, stream)
		c.toAgent(&wire.SessionFrames{Session: c.id, Bytes: stream})
	}
}

func (c *cable) close(goodbye bool) {
	c.toAgent(&wire.SessionClosed{Session: c.id, Reason: errClosed.Error(), Goodbye: goodbye})
}

// idleTime is after how long the transport closes a connection on which nothing arrives.
const idleTime = 9 * second

// abandon has the client stop using the connection.
func (c *cable) abandon() {
	c.left = true
	c.agent.w.after(idleTime, func() {
		if !c.agent.gone {
			c.agent.step(wire.Message{Body: &wire.SessionClosed{Session: c.id, Reason: errSilent.Error()}})
		}
	})
}

func (c *cable) write(o *clientagent.Out) {
	w := c.agent.w
	if b := bytes.Clone(o.Stream); len(b) > 0 {
		w.hash.Write(b)
		if w.leaks != nil {
			w.leaks.search(c.asConn(), b)
		}
		w.frames("", c.agent.name, c.r.name, b)
		c.toClient(func() {
			if err := c.r.client.Receive(b, false, w.now); err != nil && c.r.client.Err() == nil {
				w.problem("%s cannot read: %v", c.r.name, err)
			}
		})
	}
	if o.Close {
		c.reset()
		c.close(false)
	}
}

// reset tells the client that the connection has ended.
func (c *cable) reset() {
	c.toClient(func() {
		c.left = true
		c.r.client.Lost(errClosed, c.agent.w.now)
	})
}
