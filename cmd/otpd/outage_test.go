package main

import (
	"fmt"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/messagedirector"
)

// outage is a cluster with one shard, whose database can be taken away. The count of its bell is only in memory.
type outage struct {
	t    *testing.T
	pg   *testpg.Server
	all  []*server // the first leads, and has the database role and the shard
	game *process
	rung int
}

// newDatabase starts a server that may be left killed.
func newDatabase(t *testing.T) *testpg.Server {
	pg, err := testpg.Start(t.Context())
	require.NoError(t, err)
	t.Cleanup(func() { _ = pg.Kill(); require.NoError(t, pg.Stop()) }) // it may be killed already
	return pg
}

func newOutage(t *testing.T, daemons int, more ...string) *outage {
	o := &outage{t: t, pg: newDatabase(t), rung: 1}
	for range daemons {
		o.all = append(o.all, o.serve(more...))
	}
	return o.play()
}

func (o *outage) play() *outage {
	o.game = start(o.t, nil, hello(o.t), "ai", o.all[0].join)
	if stand(o.all, o.all[len(o.all)-1], "Flippy"); len(o.all) > 1 {
		protected(o.all...)
	}
	return o
}

func (o *outage) serve(more ...string) *server {
	return serve(o.t, o.t.TempDir(), clustered(o.pg.URL(), append(more, "--shards=1")...)...)
}

// goesOn checks that the bell has forgotten nothing.
func (o *outage) goesOn(by *server) {
	o.t.Helper()
	o.rung++
	start(o.t, nil, hello(o.t), "ring", by.pin, by.addr, "Duke").says(fmt.Sprintf("rung %d times", o.rung))
}

// outlast waits for longer than any process waits for a registry.
func outlast() { time.Sleep(4 * messagedirector.DefaultLease) } // the length of the outage is what is tested

// While the database is away, the leader ends as always: another daemon takes what it had in memory.
func TestLeaderEndsWithoutItsDatabase(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	o := newOutage(t, 2)
	require.NoError(t, o.pg.Kill())
	o.all[0].signal(syscall.SIGTERM).succeeds()
	o.goesOn(o.all[1])
}

// The world goes on without a leader for as long as the database is away. Then one leads again, and the shard's row names its owner.
func TestWorldGoesOnWithoutLeaderAndDatabase(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	for _, how := range []string{"ends", "dies"} {
		t.Run("the leader "+how, func(t *testing.T) {
			t.Parallel()
			o := &outage{t: t, pg: newDatabase(t), rung: 1}
			roles := map[string]string{"dies": "agent,database"}[how] // a shard would wait for a dead owner or standby
			first := launch(t, t.TempDir(), clustered(o.pg.URL(), "--shards=1", "--roles="+roles)...)
			first.says("this node keeps the registry")
			o.all = []*server{first, o.serve(), o.serve()}
			first.ready()
			if o.play(); how == "ends" {
				require.NoError(t, o.pg.Hang())
				o.all[0].signal(syscall.SIGTERM).succeeds()
			} else {
				require.NoError(t, o.pg.Kill())
				o.all[0].kill()
			}
			outlast()
			rest := o.all[1:]
			for _, s := range rest {
				o.goesOn(s)
			}
			_ = o.pg.Kill() // it may be killed already
			require.NoError(t, o.pg.Restart(t.Context()))
			rest[0].until(func() bool { return rest[0].leads() || rest[1].leads() }, "a daemon leads")
			rest[0].until(func() bool { return o.owner() == o.host(rest[0]) }, "the row names the owner")
			o.goesOn(o.serve())
			require.NotContains(t, o.game.errs.String(), "rejoined the cluster")
		})
	}
}

// owner returns the daemon in the row of the shard.
func (o *outage) owner() do.ID {
	conn, err := pgx.Connect(o.t.Context(), o.pg.URL())
	require.NoError(o.t, err)
	defer conn.Close(o.t.Context())
	var id [16]byte
	require.NoError(o.t, conn.QueryRow(o.t.Context(), "SELECT owner FROM otpd_shard").Scan(&id))
	return id
}

// host returns the daemon that runs the shard.
func (o *outage) host(by *server) do.ID {
	for _, d := range by.status().Daemons {
		if len(d.Hosts) > 0 {
			return d.ID
		}
	}
	return do.ID{}
}

// Nobody could take over from a daemon that stands still while the database is away, so nobody gives it up.
func TestOwnerStandsStillWithoutDatabase(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	o := newOutage(t, 3)
	moveTo(t, o.all[1])
	require.NoError(t, o.pg.Kill())
	o.all[1].signal(syscall.SIGSTOP)
	time.Sleep(2 * messagedirector.DefaultLease) // the length of the stop is what is tested
	o.all[1].signal(syscall.SIGCONT)
	o.goesOn(o.all[2])
}

// The last daemon can neither hand over nor write. It stays until the database is back, or until its time is over.
func TestLastDaemonWaitsForItsDatabase(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	t.Run("in vain", func(t *testing.T) {
		t.Parallel()
		o := newOutage(t, 1, "--db-wait=5s")
		require.NoError(t, o.pg.Kill())
		require.Equal(t, 1, o.all[0].signal(syscall.SIGTERM).wait())
		o.all[0].says("the objects of shards [0] are lost")
	})
	t.Run("until it is back", func(t *testing.T) {
		t.Parallel()
		o := newOutage(t, 1, "--db-wait=2m")
		require.NoError(t, o.pg.Kill())
		o.all[0].signal(syscall.SIGTERM)
		outlast()
		require.NoError(t, o.pg.Restart(t.Context()))
		o.all[0].succeeds()
		o.game.kill()
		next := o.serve()
		next.says("world restored")
	})
}

// All daemons end at once. The one with the database role stays until the rows of the others are written.
func TestDatabaseRoleEndsLast(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	db := testpg.URL(t)
	writer := launch(t, t.TempDir(), clustered(db, "--roles=database")...)
	all := []*server{writer, launch(t, t.TempDir(), clustered(db, "--roles=agent,state")...), launch(t, t.TempDir(), clustered(db, "--roles=agent,state")...)}
	for _, s := range all {
		s.ready()
	}
	all[1].signal(syscall.SIGSTOP) // so that the others are ahead of it
	for _, s := range all {
		s.signal(syscall.SIGTERM)
	}
	time.Sleep(time.Second / 2) // time for the database role to end too early
	require.False(t, writer.ended())
	all[1].signal(syscall.SIGCONT)
	for _, s := range all {
		s.succeeds()
		require.NotContains(t, s.errs.String(), `"level":"ERROR"`)
	}
}
