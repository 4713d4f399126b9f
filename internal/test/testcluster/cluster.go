// Package testcluster runs all server roles in the process of a test: a director, a database in memory, several state servers,
// and an agent with real links on loopback. Everything ends with the test.
package testcluster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/clientagent"
	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/transport"
	"github.com/otpd/otpd/messagedirector"
	"github.com/otpd/otpd/stateserver"
	"github.com/otpd/otpd/wire"
)

const (
	partitions = 8
	states     = 4
)

// Cluster is the server roles of a test.
type Cluster struct {
	// Set by New, then read-only.
	Director *messagedirector.Director
	Addr     string   // the address for clients
	Pin      [32]byte // of the agent's certificate: see client.Pinned
	Log      *slog.Logger
	Database *database.Memory // so that tests can make it fail

	t      testing.TB
	states []*stateserver.Server
}

// New starts the roles. The test's cleanup ends them in reverse order.
func New(t testing.TB) *Cluster {
	t.Helper()
	c := &Cluster{t: t, Log: slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn}))}
	var err error
	c.Director, err = messagedirector.New(messagedirector.Config{Log: c.Log})
	require.NoError(t, err)
	backend := database.NewMemory()
	c.Database = backend
	opening, err := database.Begin(t.Context(), backend, database.Cluster{ID: id(1), Partitions: partitions, Created: time.Now()})
	require.NoError(t, err)
	db, err := database.NewServer(c.Director, backend, database.ServerConfig{State: database.Config{Partitions: partitions}, Log: c.Log})
	require.NoError(t, err)
	c.Run(db.Run)
	c.serveObjects(opening.Epoch)
	c.serveClients()
	return c
}

func (c *Cluster) serveObjects(epoch uint32) {
	var run []func(context.Context) error
	for i := range states {
		cfg := stateserver.Config{Instance: id(uint64(10 + i)), Epoch: epoch}
		for p := i; p <= partitions; p += states {
			cfg.Partitions = append(cfg.Partitions, do.Partition(p))
		}
		s, err := stateserver.NewServer(cfg, c.Director.Join(fmt.Sprintf("state %d", i)), stateserver.Options{Log: c.Log})
		require.NoError(c.t, err)
		c.states = append(c.states, s)
		run = append(run, s.Run)
	}
	c.Run(run...)
}

func (c *Cluster) serveClients() {
	cert, err := transport.DevCertificate(time.Now(), "127.0.0.1")
	require.NoError(c.t, err)
	c.Pin = transport.Pin(cert)
	l, err := transport.Listen(transport.ListenConfig{
		Addr: "127.0.0.1:0", TLS: transport.Serving(cert), ResetKey: make([]byte, transport.ResetKeyLen),
		Web: &transport.WebConfig{},
	})
	require.NoError(c.t, err)
	c.Addr = l.Addr().String()
	agent, err := clientagent.NewAgent(clientagent.AgentConfig{
		Config:   clientagent.Config{Instance: id(20), Interests: clientagent.InterestAny},
		Director: c.Director, Listener: l, Log: c.Log,
	})
	require.NoError(c.t, err)
	c.Run(agent.Run)
}

// id returns an id for this process, with a small random part that no real id has.
func id(n uint64) do.ID { return do.NewID(0, time.Now().UnixMilli(), n) }

// Run runs functions, such as those of an AI, until stop is called or the test ends. The last ones started end first. An error
// fails the test.
func (c *Cluster) Run(run ...func(context.Context) error) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	for _, f := range run {
		wg.Go(func() {
			if err := f(ctx); err != nil {
				c.t.Errorf("testcluster: %v", err)
			}
		})
	}
	stop = sync.OnceFunc(func() {
		cancel()
		wg.Wait()
	})
	c.t.Cleanup(stop)
	return stop
}

// RunAI is Run for an AI. It returns when the cluster has heard what the AI did before, such as serving an UberDOG.
func (c *Cluster) RunAI(repo *ai.Repository) (stop func()) {
	c.t.Helper()
	stop = c.Run(repo.Run)
	require.NoError(c.t, repo.DoWait(c.t.Context(), func(ctx context.Context) error {
		_, err := repo.IsActive(ctx, do.WellKnown(1)) // any answer shows it
		return err
	}))
	return stop
}

// Dial connects a client with its classes, once the agent has a schema. It may get that later than the AI that offered it.
func (c *Cluster) Dial(registry *do.Registry) *client.Repository {
	c.t.Helper()
	cfg := client.Config{Registry: registry, TLS: client.Pinned(c.Pin), Log: c.Log, Timeout: 20 * time.Second}
	for {
		r, err := client.Dial(c.t.Context(), c.Addr, cfg)
		if early, ok := errors.AsType[*client.EjectError](err); !ok || early.Reason != wire.ReasonNotReady {
			require.NoError(c.t, err)
			return r
		}
		time.Sleep(5 * time.Millisecond)
	}
}

// Truth returns every object in the States' memory.
func (c *Cluster) Truth() map[do.ID]stateserver.Scanned {
	c.t.Helper()
	found := map[do.ID]stateserver.Scanned{}
	for _, s := range c.states {
		require.NoError(c.t, s.Inspect(c.t.Context(), func(st *stateserver.State) {
			st.Scan(func(o stateserver.Scanned) { found[o.ID] = o })
		}))
	}
	return found
}
