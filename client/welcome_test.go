package client

import (
	"context"
	"log/slog"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/internal/transport"
	"github.com/otpd/otpd/wire"
)

// staysSilent reads until the client closes the connection.
func staysSilent(a *agent) {
	for a.next() != nil {
	}
}

// welcomesAfter answers the hello late, when the client may have left.
func welcomesAfter(d time.Duration) func(*agent) {
	return func(a *agent) {
		if hello, ok := a.next().(*wire.ClientHello); ok {
			time.Sleep(d)
			_, _ = a.conn.Write(wire.AppendFrame(nil, &wire.ClientWelcome{Session: do.NewID(0, 1, 2), Schema: hello.Schema, Partitions: 4}))
			staysSilent(a)
		}
	}
}

// closesWith ends the connection after the hello.
func closesWith(reason wire.Reason) func(*agent) {
	return func(a *agent) {
		a.next()
		_ = a.conn.Close(reason, "")
	}
}

// A connection can fail between its handshake and the welcome. With several addresses, Dial then makes another one.
func TestDialLeavesAnAgentThatDoesNotWelcome(t *testing.T) {
	t.Parallel()
	cert, err := transport.DevCertificate(time.Now(), "127.0.0.1")
	require.NoError(t, err)
	for name, c := range map[string]struct {
		addresses    int
		first, later func(*agent)
	}{
		"silent":               {2, staysSilent, welcomesAfter(0)},
		"closed":               {2, closesWith(0), welcomesAfter(0)},
		"the hello is lost":    {2, closesWith(wire.ReasonNoHello), welcomesAfter(0)},
		"the only one is slow": {1, welcomesAfter(4 * time.Second), staysSilent},
		"all are slow":         {2, welcomesAfter(4 * time.Second), welcomesAfter(4 * time.Second)},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var agents sync.WaitGroup
			defer agents.Wait()
			ctx, stop := context.WithTimeout(t.Context(), 25*time.Second) // less than QUIC takes to give up
			defer stop()
			var addrs []string
			var accepted atomic.Int32
			for range c.addresses {
				l, err := transport.Listen(transport.ListenConfig{Addr: "127.0.0.1:0", TLS: transport.Serving(cert)})
				require.NoError(t, err)
				defer func() { require.NoError(t, l.Close()) }()
				addrs = append(addrs, l.Addr().String())
				agents.Go(func() {
					for conn, err := l.Accept(ctx); err == nil; conn, err = l.Accept(ctx) {
						script := c.later
						if accepted.Add(1) == 1 {
							script = c.first
						}
						agents.Go(func() { script(&agent{t: t, conn: conn}) })
					}
				})
			}
			cfg := config(t)
			cfg.TLS, cfg.Carrier = Pinned(transport.Pin(cert)), QUIC
			r, err := Dial(ctx, strings.Join(addrs, ","), cfg)
			require.NoError(t, err)
			r.Close()
		})
	}
}

// The same can happen to a session that takes the place of one that has ended.
func TestNextSessionLeavesAnAgentThatDoesNotWelcome(t *testing.T) {
	const s = time.Second
	for name, c := range map[string]struct {
		first, later func(*agent)
		handshake    time.Duration
		within       time.Duration
	}{
		"silent":            {staysSilent, welcomesAfter(0), 0, 4 * s},
		"the hello is lost": {closesWith(wire.ReasonNoHello), welcomesAfter(0), 0, s},
		"too late":          {welcomesAfter(4 * s), welcomesAfter(0), 2 * s, 8 * s},
		"all are slow":      {welcomesAfter(20 * s), welcomesAfter(20 * s), 0, 45 * s},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var agents sync.WaitGroup
				defer agents.Wait()
				serve := func(script func(*agent)) transport.Conn {
					here, there := transport.Pipe(transport.PipeConfig{})
					agents.Go(func() { script(&agent{t: t, conn: there}) })
					return here
				}
				var made atomic.Int32
				again := func(ctx context.Context, _ string) (transport.Conn, error) {
					select {
					case <-ctx.Done():
						return nil, ctx.Err()
					case <-time.After(c.handshake):
					}
					if made.Add(1) == 1 {
						return serve(c.first), nil
					}
					return serve(c.later), nil
				}
				var logins []time.Duration
				began := time.Now()
				cfg := config(t)
				cfg.Log = slog.New(slog.DiscardHandler)
				cfg.Login = func(context.Context, *Repository) error {
					logins = append(logins, time.Since(began))
					return nil
				}
				ctx, stop := context.WithTimeout(t.Context(), 2*time.Minute)
				defer stop()
				r, err := open(ctx, serve(func(a *agent) {
					a.welcome()
					time.Sleep(time.Millisecond) // of this bubble
					_ = a.conn.Close(wire.ReasonShutdown, "")
				}), again, nil, cfg)
				require.NoError(t, err)
				require.NoError(t, r.Run(ctx))
				require.Len(t, logins, 2, "the second session begins, and lasts")
				require.LessOrEqual(t, logins[1], c.within)
			})
		})
	}
}

// Over TCP nothing else would end the wait for a server that accepts the connection and says nothing. Its error says why Dial has ended.
func TestDialGivesUp(t *testing.T) {
	t.Parallel()
	silent := func() string {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, l.Close()) })
		return l.Addr().String()
	}
	cfg := config(t)
	cfg.Carrier = WebSocket
	t.Run("when it is cancelled", func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(10*time.Millisecond, cancel)
		_, err := Dial(ctx, silent()+","+silent(), cfg)
		require.ErrorIs(t, err, context.Canceled)
	})
	t.Run("by itself", func(t *testing.T) {
		tier.Long(t)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		_, err := Dial(ctx, silent(), cfg)
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.NoError(t, ctx.Err())
	})
}
