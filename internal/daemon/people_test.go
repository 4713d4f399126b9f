package daemon

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/clientagent"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/internal/transport"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/uberdog/auth/accounts"
	"github.com/otpd/otpd/wire"
)

// peopled is a watched world with accounts.
type peopled struct {
	*watched
	auth *ai.Repository
}

func startPeopled(t *testing.T, daemons int) *peopled {
	w := &peopled{watched: startWatched(t, daemons, nil)}
	r := do.NewRegistry()
	require.NoError(t, errors.Join(auth.Register(r), accounts.Register(r)))
	quiet := slog.New(slog.DiscardHandler)
	var err error
	w.auth, err = ai.Connect(t.Context(), ai.Config{URL: w.daemons[0].JoinURL(), Registry: r, Timeout: time.Minute, Log: quiet})
	require.NoError(t, err)
	_, err = accounts.Serve(w.auth, accounts.Config{Params: accounts.Cheap(), Log: quiet})
	require.NoError(t, err)
	w.background(w.auth.Run)
	w.untilSpread()
	require.NoError(t, w.auth.DoWait(t.Context(), func(ctx context.Context) (err error) {
		for shard := do.Partition(0); shard < 3 && err == nil; shard++ { // a daemon that answers has heard who serves Auth
			_, err = w.auth.IsActive(ctx, do.NewID(shard, 1, 1))
		}
		return err
	}))
	w.until("all agents know Auth", func() bool {
		return !slices.ContainsFunc(w.daemons, func(d *Daemon) bool { return !d.agents[0].Ready() || d.agents[0].Schema().Class("Auth") == nil })
	})
	return w
}

func (w *peopled) background(run func(context.Context) error) {
	ctx, stop := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { _ = run(ctx) })
	w.t.Cleanup(func() { stop(); running.Wait() })
}

// listener is a client's Auth.
type listener struct {
	auth.Auth
	heard chan<- string
}

func (l *listener) OnNotice(text string) { l.heard <- text }

// play signs up at a daemon and opens a zone. The channel gets notices, and at last the error that ends the session.
func (w *peopled) play(d *Daemon, name string, zone do.Zone) <-chan string {
	r := do.NewRegistry()
	require.NoError(w.t, auth.Register(r))
	return w.playAs(r, d, name, zone)
}

func (w *peopled) playAs(r *do.Registry, d *Daemon, name string, zone do.Zone) <-chan string {
	heard := make(chan string, 8)
	require.NoError(w.t, r.Behave(func() *listener { return &listener{heard: heard} }))
	c, err := client.Dial(w.t.Context(), d.Addrs()[0].String(), client.Config{Registry: r, TLS: client.Pinned(d.Pin()), Timeout: time.Minute})
	require.NoError(w.t, err)
	w.background(func(ctx context.Context) error { heard <- fmt.Sprint(c.Run(ctx)); return nil })
	require.NoError(w.t, c.DoWait(w.t.Context(), func(ctx context.Context) error {
		a, err := client.UberDOG[listener](c, auth.ID())
		if err != nil {
			return err
		}
		if _, err = a.SignUp.Call(ctx, auth.Login{Name: name, Password: "correct horse"}); err != nil {
			return err
		}
		interest, err := c.AddInterest(realmID, zone)
		if err != nil {
			return err
		}
		return interest.Wait(ctx)
	}))
	return heard
}

func (w *peopled) change(method, path string, body any) string {
	w.t.Helper()
	status, text := w.ask(method, path, body)
	require.Equal(w.t, http.StatusOK, status, text)
	return text
}

func (w *peopled) next(heard <-chan string) string {
	select {
	case text := <-heard:
		return text
	case <-time.After(time.Minute):
		return "nothing"
	}
}

// The daemon that is asked has none of the players.
func TestPlayersOfOtherDaemons(t *testing.T) {
	t.Parallel()
	w := startPeopled(t, 3)
	flippy, slappy := w.play(w.daemons[0], "Flippy", 100), w.play(w.daemons[1], "Slappy", 101)

	list := watchedGet[api.SessionList](w.watched, "/sessions?sort=name&offset=1")
	require.Equal(t, 2, list.Online)
	require.Len(t, list.Sessions, 1)
	require.Equal(t, "slappy", list.Sessions[0].Name)
	require.Positive(t, list.Sessions[0].RTT)
	require.Equal(t, 1, watchedGet[api.SessionList](w.watched, "/sessions?search=LIP").Matched)

	viewers := watchedGet[api.Viewers](w.watched, "/objects/%s/viewers", w.ann)
	require.Len(t, viewers.Viewers, 1)
	require.Equal(t, "flippy", viewers.Viewers[0].Name)
	require.Len(t, watchedGet[api.Eyes](w.watched, "/sessions/flippy/eyes").Objects, 2)
	require.Empty(t, watchedGet[api.Eyes](w.watched, "/sessions/%s/eyes", list.Sessions[0].ID).Objects)

	why := watchedGet[api.Why](w.watched, "/why?player=slappy&object=%s", w.bob)
	require.Equal(t, "no_interest", why.Cause)
	require.Equal(t, `slappy does not see Trader "Bob".`, why.Verdict)
	require.Contains(t, why.Because[0], `zone 100 of Realm "Albion"`)
	why = watchedGet[api.Why](w.watched, "/why?player=flippy&object=%s", w.bob)
	require.True(t, why.Sees)
	require.Contains(t, why.Because[len(why.Because)-1], "another schema", "this client has no class Trader")

	require.Contains(t, w.change("POST", "/say", api.Say{Player: "slappy", Text: "one"}), `"sessions":1`)
	require.Contains(t, w.change("POST", "/say", api.Say{Text: "all"}), `"sessions":2`)
	require.Equal(t, []string{"all", "one", "all"}, []string{w.next(flippy), w.next(slappy), w.next(slappy)})

	w.change("POST", "/kick", api.Kick{Player: list.Sessions[0].ID, Text: "bye"})
	require.Contains(t, w.next(slappy), "bye")
	w.change("PUT", "/accounts/flippy/ban", api.NewBan{Reason: `'; DROP TABLE "Account"; {,}`, For: "1h"})
	require.Contains(t, w.next(flippy), `UTC: '; DROP TABLE "Account"; {,}`)
	ends := watchedGet[api.SessionEnds](w.watched, "/sessions/ended").Ends
	require.Equal(t, []string{"flippy", "slappy"}, []string{ends[0].Name, ends[1].Name})
	require.Equal(t, "offline", watchedGet[api.Why](w.watched, "/why?player=flippy&object=%s", w.bob).Cause)

	// A search is a range in the database's order of names.
	for _, name := range []string{"fl-z", "fl_a", "fla", "f-m"} {
		w.change("POST", "/accounts", api.NewAccount{Name: name, Password: "correct horse"})
	}
	require.Len(t, watchedGet[api.AccountList](w.watched, "/accounts?search=fl").Accounts, 4)
	require.Len(t, watchedGet[api.AccountList](w.watched, "/accounts?search=fl-&limit=1").Accounts, 1)
	w.change("DELETE", "/accounts/flippy", nil)
	require.Len(t, watchedGet[api.AccountList](w.watched, "/accounts").Accounts, 5)
}

// Crate is newer than the client.
type Crate struct{ do.Object }

func TestWhyKnowsWhatAnOlderClientLacks(t *testing.T) {
	t.Parallel()
	w := startPeopled(t, 1)
	built := do.NewRegistry()
	require.NoError(t, errors.Join(built.Class(Realm{}), built.Class(Pebble{}), built.Class(Trader{}), auth.Register(built)))
	newer := do.NewRegistry()
	require.NoError(t, newer.Class(Crate{}))
	repo, err := ai.Connect(t.Context(), ai.Config{URL: w.daemons[0].JoinURL(), Registry: newer, Timeout: time.Minute, Log: slog.New(slog.DiscardHandler)})
	require.NoError(t, err)
	w.background(repo.Run)
	crate := do.New[Crate]()
	require.NoError(t, repo.DoWait(t.Context(), func(ctx context.Context) error {
		return repo.CreateWait(ctx, crate, ai.Place{ID: do.WellKnown(2), At: do.Location{Parent: realmID, Zone: 100}})
	}))
	w.until("the agent knows Crate", func() bool { return w.daemons[0].agents[0].Schema().Class("Crate") != nil })
	w.playAs(built, w.daemons[0], "Flippy", 100)

	w.until("the client's schema explains both", func() bool { // an answer does without it if the database is slow
		why := watchedGet[api.Why](w.watched, "/why?player=flippy&object=%s", w.ann)
		return why.Sees && why.Session.OldSchema && len(why.Because) == 1 &&
			watchedGet[api.Why](w.watched, "/why?player=flippy&object=2").Cause == "client_schema"
	})
}

// addAgent gives the daemon an agent whose connections are in memory, so that there can be many.
func (w *peopled) addAgent() *transport.Memory {
	d, l := w.daemons[0], transport.NewMemory(transport.PipeConfig{NoDatagrams: true})
	cfg := clientagent.Config{Instance: do.NewID(0, 1, 1), MaxSessions: 20_000, Heartbeat: -1}
	agent, err := clientagent.NewAgent(clientagent.AgentConfig{Config: cfg, Director: d.director, Listener: l})
	require.NoError(w.t, err)
	w.background(agent.Run)
	w.until("the agent has the schema", agent.Ready)
	d.api.Load().Agents = []*clientagent.Agent{agent}
	return l
}

// bare connects a client that only says hello.
func (w *peopled) bare(dialer *transport.Memory) (transport.Conn, *transport.Reader, do.ID) {
	d := w.daemons[0]
	conn, err := dialer.Dial(w.t.Context())
	require.NoError(w.t, err)
	w.t.Cleanup(func() { _ = conn.Close(0, "") })
	sum := d.agents[0].Schema().Fingerprint()
	_, err = conn.Write(wire.AppendFrame(nil, &wire.ClientHello{Schema: sum[:]}))
	require.NoError(w.t, err)
	in := transport.NewReader(conn, 1<<20)
	b, err := in.Next()
	require.NoError(w.t, err)
	welcome, _, err := wire.NextFrame(b)
	require.NoError(w.t, err)
	return conn, in, welcome.(*wire.ClientWelcome).Session
}

// It prints how long the answers take, and how long a player waits for the agent meanwhile.
func TestTenThousandSessions(t *testing.T) {
	tier.Long(t)
	const count = 10_000
	w := startPeopled(t, 1)
	dialer, room := w.addAgent(), make(chan struct{}, 100)
	var logins sync.WaitGroup
	for i := range count {
		_, _, session := w.bare(dialer)
		room <- struct{}{}
		logins.Go(func() {
			defer func() { <-room }()
			if err := w.auth.DoWait(t.Context(), func(ctx context.Context) error {
				id, err := w.auth.CreateStored(ctx, &auth.Account{Name: fmt.Sprint("player", i)}, ai.Place{})
				return errors.Join(err, w.auth.Session(do.Session(session)).SetClientID(ctx, id))
			}); err != nil {
				t.Error(err)
			}
		})
	}
	logins.Wait()

	conn, in, _ := w.bare(dialer)
	during := func(what string, work func()) {
		began, done := time.Now(), make(chan struct{})
		var waits []time.Duration
		var pinging sync.WaitGroup
		pinging.Go(func() {
			for {
				sent := time.Now()
				_, _ = conn.Write(wire.AppendFrame(nil, &wire.ClientPing{})) // on the stream, the agent itself answers
				if _, err := in.Next(); err != nil {
					t.Error(err)
					return
				}
				waits = append(waits, time.Since(sent))
				select {
				case <-done:
					return
				case <-time.After(5 * time.Millisecond):
				}
			}
		})
		work()
		took := time.Since(began)
		close(done)
		pinging.Wait()
		slices.Sort(waits)
		t.Logf("%s: %v; a player's ping: median %v, longest %v", what, took, waits[len(waits)/2], waits[len(waits)-1])
	}
	ten := func(path string, matched int) func() {
		return func() {
			for range 10 {
				require.Equal(t, matched, watchedGet[api.SessionList](w.watched, "%s", path).Matched)
			}
		}
	}
	during("nothing", func() { time.Sleep(time.Second) }) // the baseline: a second without a request
	during("10 lists of the top 100", ten("/sessions?sort=out", count+1))
	during("the first search, which reads all names", func() {
		w.until("all names are known", func() bool { return watchedGet[api.SessionList](w.watched, "/sessions?search=player").Matched == count })
	})
	during("10 searches", ten("/sessions?search=player123", 11))
	during("all sessions in one list", func() {
		require.Len(t, watchedGet[api.SessionList](w.watched, "/sessions?limit=10000").Sessions, count)
	})
}
