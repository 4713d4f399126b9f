package client

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/transport"
	"github.com/otpd/otpd/wire"
)

// Each connection works, and the agent is full: a client that wants another session asks no faster than when nobody answers.
func TestClientThatIsRefusedKeepsItsPace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var agents sync.WaitGroup
		plays := make(chan struct{})
		serve := func(first wire.Reason) transport.Conn {
			here, there := transport.Pipe(transport.PipeConfig{})
			agents.Go(func() {
				a := &agent{t: t, conn: there}
				if first == 0 {
					a.welcome()
					<-plays
					first = wire.ReasonShutdown
				} else {
					a.next()
				}
				a.send(&wire.ClientEject{Reason: first, Text: "later"})
				_ = there.Close(first, "later")
			})
			return here
		}
		var asked []time.Time
		again := func(context.Context, string) (transport.Conn, error) {
			asked = append(asked, time.Now())
			return serve(wire.ReasonFull), nil
		}
		cfg := config(t)
		cfg.Log = slog.New(slog.DiscardHandler)
		cfg.Login = func(context.Context, *Repository) error { return nil }
		ctx, stop := context.WithTimeout(t.Context(), time.Minute)
		defer stop()
		r, err := open(ctx, serve(0), again, nil, cfg)
		require.NoError(t, err)
		close(plays)
		require.NoError(t, r.Run(ctx))
		agents.Wait()
		require.Less(t, len(asked), 80)
		require.Greater(t, len(asked), 25)
		for i := range asked[1:] {
			require.GreaterOrEqual(t, asked[i+1].Sub(asked[i]), dialEvery/2)
		}
	})
}

// A server that ends names another address. The client goes on there; while it is refused there, it also tries the one that the game
// has dialed. A session that has lost its connection is only where it was.
func TestClientGoesOnWhereTheServerSends(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var agents sync.WaitGroup
		serve := func(script func(a *agent)) transport.Conn {
			here, there := transport.Pipe(transport.PipeConfig{})
			agents.Go(func() {
				script(&agent{t: t, conn: there})
				_ = there.Close(0, "")
			})
			return here
		}
		eject := func(a *agent, reason wire.Reason) {
			a.send(&wire.ClientEject{Reason: reason})
			for a.next() != nil { // until the client has read it
			}
		}
		refuse := func(a *agent) {
			a.next()
			eject(a, wire.ReasonFull)
		}
		plays, told := make(chan struct{}), make(chan struct{})
		first := serve(func(a *agent) {
			a.welcome()
			a.send(&wire.ClientToken{Token: []byte("one"), Linger: 30_000})
			<-plays
			a.send(&wire.ClientDraining{Until: 1, To: "two"})
			<-told
		})
		var asked []string
		agentsOf := []func(a *agent){
			func(a *agent) { // the session comes back, and then the server ends
				require.IsType(t, &wire.ClientReturn{}, a.next())
				a.send(&wire.ClientReturned{Token: []byte("two"), Frames: 1})
				eject(a, wire.ReasonShutdown)
			},
			refuse, refuse,
			func(a *agent) {
				a.welcome()
				a.send(&wire.ClientToken{Token: []byte("three"), Linger: 30_000}, &wire.ClientDraining{Until: 1, To: "three"})
				<-told
			},
			func(a *agent) { require.IsType(t, &wire.ClientReturn{}, a.next()) },
		}
		again := func(ctx context.Context, addr string) (transport.Conn, error) {
			if len(asked) == len(agentsOf) {
				<-ctx.Done()
				return nil, ctx.Err()
			}
			asked = append(asked, addr)
			return serve(agentsOf[len(asked)-1]), nil
		}
		cfg := config(t)
		cfg.Log = slog.New(slog.DiscardHandler)
		cfg.Login = func(context.Context, *Repository) error { return nil }
		cfg.Draining = func(context.Context, time.Time, string) error { told <- struct{}{}; return nil }
		ctx, stop := context.WithTimeout(t.Context(), 20*time.Second)
		defer stop()
		r, err := open(ctx, first, again, nil, cfg)
		require.NoError(t, err)
		r.dialed = []string{""}
		close(plays)
		require.NoError(t, r.Run(ctx))
		agents.Wait()
		require.Equal(t, []string{"", "two", "", "two", "two"}, asked)
	})
}

// An agent that ends, or is too busy, may close the connection on which a client asks for its session. That says nothing of the session.
func TestClosedConnectionIsNoAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var agents sync.WaitGroup
		serve := func(script func(a *agent)) transport.Conn {
			here, there := transport.Pipe(transport.PipeConfig{})
			agents.Go(func() { script(&agent{t: t, conn: there}) })
			return here
		}
		first := serve(func(a *agent) {
			a.welcome()
			a.send(&wire.ClientToken{Token: []byte("one"), Linger: 30_000})
			time.Sleep(time.Second) // of this bubble
			_ = a.conn.Close(0, "")
		})
		attempts := 0
		back := make(chan struct{})
		again := func(context.Context, string) (transport.Conn, error) {
			attempts++
			if attempts < 3 {
				return serve(func(a *agent) {
					a.next()
					_ = a.conn.Close(wire.ReasonNoHello, "no stream was opened")
				}), nil
			}
			return serve(func(a *agent) {
				require.IsType(t, &wire.ClientReturn{}, a.next())
				a.send(&wire.ClientReturned{Token: []byte("two"), Frames: 1})
				close(back)
				for a.next() != nil {
				}
			}), nil
		}
		r, err := open(t.Context(), first, again, nil, config(t))
		require.NoError(t, err)
		ctx, stop := context.WithCancel(t.Context())
		go func() { <-back; stop() }()
		require.NoError(t, r.Run(ctx))
		agents.Wait()
	})
}

// A proxy whose server is gone may accept each connection and close it. The client asks no faster than when nobody answers.
func TestClientWhoseConnectionsAreClosedKeepsItsPace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var agents sync.WaitGroup
		defer agents.Wait()
		serve := func(script func(a *agent)) transport.Conn {
			here, there := transport.Pipe(transport.PipeConfig{})
			agents.Go(func() {
				script(&agent{t: t, conn: there})
				time.Sleep(10 * time.Millisecond) // of this bubble
				_ = there.Close(0, "")
			})
			return here
		}
		var attempts atomic.Int32
		r, err := open(t.Context(), serve(func(a *agent) {
			a.welcome()
			a.send(&wire.ClientToken{Token: []byte("one"), Linger: 30_000})
		}), func(context.Context, string) (transport.Conn, error) {
			attempts.Add(1)
			return serve(func(a *agent) { a.next() }), nil
		}, nil, config(t))
		require.NoError(t, err)
		require.ErrorIs(t, r.Run(t.Context()), CodeLinkLost)
		require.InDelta(t, 25, attempts.Load(), 15, "in the 35 s until it gives the session up")
	})
}

// Whatever is silent or slow, few attempts are open at once, and the server that answers is found.
func TestFewAttemptsFindTheServer(t *testing.T) {
	const s = time.Second
	for name, c := range map[string]struct {
		addresses                  []string
		silence, handshake, within time.Duration // of the address "up"; the others are silent for ever
	}{
		"slow":                {[]string{"up"}, 0, 9 * s, 9 * s},
		"slow heir":           {[]string{"a", "b", "up"}, 0, 9 * s, 10 * s},
		"slow among many":     {[]string{"a", "b", "c", "d", "e", "up"}, 0, 3 * s, 30 * s},
		"short silence":       {[]string{"up"}, 3 * s, s / 4, 4 * s},
		"long silence":        {[]string{"up"}, 60 * s, s / 4, 64 * s},
		"silent, then slow":   {[]string{"up"}, 3 * s, 9 * s, 40 * s},
		"heir, silent itself": {[]string{"a", "up"}, 3 * s, s / 5, 4 * s},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began := time.Now()
				var open atomic.Int32
				dial := func(ctx context.Context, addr string) (transport.Conn, error) {
					var done <-chan time.Time
					if addr == "up" && time.Since(began) >= c.silence {
						done = time.After(c.handshake)
					}
					open.Add(1)
					defer open.Add(-1)
					select {
					case <-done:
						here, _ := transport.Pipe(transport.PipeConfig{})
						return here, nil
					case <-ctx.Done():
						return nil, ctx.Err()
					}
				}
				ctx, stop := context.WithTimeout(t.Context(), c.within+time.Millisecond)
				defer stop()
				var addresses atomic.Pointer[[]string]
				addresses.Store(&c.addresses)
				var found transport.Conn
				go func() {
					found, _ = dialAgain(ctx, dial, &addresses, dialEvery)
					stop()
				}()
				for synctest.Wait(); ctx.Err() == nil; synctest.Wait() {
					require.LessOrEqual(t, int(open.Load()), dialMost)
					time.Sleep(dialEvery / 4) // of this bubble
				}
				require.NotNil(t, found)
				require.Zero(t, open.Load())
				require.NoError(t, found.Close(0, ""))
			})
		})
	}
}

func TestChangedPinIsLoggedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		here, there := transport.Pipe(transport.PipeConfig{})
		go func() {
			a := &agent{t: t, conn: there}
			a.welcome()
			a.send(&wire.ClientToken{Token: []byte("one"), Linger: 30_000})
			time.Sleep(time.Second) // of this bubble
			_ = there.Close(0, "")
		}()
		again := func(context.Context, string) (transport.Conn, error) {
			return nil, fmt.Errorf("link: dial: %w", transport.ErrPin)
		}
		var log strings.Builder
		cfg := config(t)
		cfg.Log = slog.New(slog.NewTextHandler(&log, nil))
		ctx, stop := context.WithTimeout(t.Context(), 10*time.Second)
		defer stop()
		r, err := open(ctx, here, again, nil, cfg)
		require.NoError(t, err)
		require.NoError(t, r.Run(ctx))
		require.Equal(t, 1, strings.Count(log.String(), "certificate has changed"))
	})
}

// Only an address that has accepted an open attempt is spared. A dead path and a closed connection are not.
func TestBusyServerIsDialedRarely(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dials := map[string]*atomic.Int32{"busy": {}, "dead": {}, "closing": {}}
		dial := func(ctx context.Context, addr string) (transport.Conn, error) {
			dials[addr].Add(1)
			if addr != "dead" {
				transport.NoteAccepted(ctx)
			}
			if addr != "closing" {
				<-ctx.Done()
			}
			return nil, transport.ErrRefused
		}

		ctx, stop := context.WithTimeout(t.Context(), 3900*time.Millisecond)
		defer stop()
		var addresses atomic.Pointer[[]string]
		addresses.Store(&[]string{"busy", "closing"})
		var searches sync.WaitGroup
		searches.Go(func() { dialAgain(ctx, dial, &addresses, dialEvery) })

		var dead atomic.Pointer[[]string]
		dead.Store(&[]string{"dead"})
		dialAgain(ctx, dial, &dead, dialEvery)
		searches.Wait()

		require.EqualValues(t, 2, dials["busy"].Load())
		require.GreaterOrEqual(t, int(dials["closing"].Load()), 5)
		require.GreaterOrEqual(t, int(dials["dead"].Load()), 10)
	})
}
