package main

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/internal/rig/tier"
)

// What a cluster keeps in its database, and what happens when that is replaced, copied or backed up.

// site is the data directories of a cluster's daemons, which can be stopped and started.
type site struct {
	t    *testing.T
	db   string
	data []string
	all  []*server
}

func newSite(t *testing.T, db string, daemons int) *site {
	s := &site{t: t, db: db, all: make([]*server, daemons)}
	for range daemons {
		s.data = append(s.data, t.TempDir())
	}
	return s
}

func (s *site) start(shards int) *site {
	s.t.Helper()
	for i, data := range s.data {
		s.all[i] = serve(s.t, data, clustered(s.db, fmt.Sprint("--shards=", shards))...)
	}
	for _, d := range s.all {
		d.until(func() bool { return shards < len(s.all) || d.metric("otpd_partitions") > 0 }, "it has its share")
	}
	return s
}

func (s *site) stop(atOnce bool) {
	s.t.Helper()
	for _, d := range s.all {
		if d.signal(syscall.SIGTERM); !atOnce {
			d.wait()
		}
	}
	for _, d := range s.all {
		require.NotContains(s.t, d.succeeds().errs.String(), `"level":"ERROR"`)
	}
}

func (s *site) joinFile() string { return "file:" + filepath.Join(s.data[0], daemon.JoinFile) }

// rings rings the bell for the nth time.
func (s *site) rings(n int) {
	s.t.Helper()
	ringsAt(s.all, n)
}

func ringsAt(all []*server, n int) {
	by := all[len(all)-1]
	by.t.Helper()
	by.until(func() bool { return objectsAt(all) == 2 }, "the square and its bell")
	p := start(by.t, nil, hello(by.t), "ring", by.pin, by.addr, "Duke")
	p.says("rung ")
	require.Contains(by.t, p.out.String(), fmt.Sprintf("rung %d times", n))
}

func objectsAt(all []*server) (n int) {
	for _, s := range all {
		for state := range 9 {
			n += int(s.metric(fmt.Sprintf(`otpd_objects{state="%d"}`, state+1)))
		}
	}
	return n
}

// number is the result of a query.
func number(t *testing.T, db, query string) (n int64) {
	t.Helper()
	conn, err := pgx.Connect(t.Context(), db)
	require.NoError(t, err)
	defer conn.Close(t.Context())
	require.NoError(t, conn.QueryRow(t.Context(), query).Scan(&n))
	return n
}

// The bell is in no database. It knows how often it was rung after all daemons were stopped.
func TestWorldOutlivesItsCluster(t *testing.T) {
	t.Parallel()
	s := newSite(t, testpg.URL(t), 2).start(1)
	start(t, nil, hello(t), "ai", s.joinFile())
	s.rings(1)
	s.stop(true)
	s.start(1).rings(2)
}

// A single daemon grows into a cluster, which is stopped and started with other numbers of shards. What was saved is loaded once.
func TestWorldOutlivesItsShards(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	for name, atOnce := range map[string]bool{"at once": true, "one by one": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newSite(t, testpg.URL(t), 3)
			single := serve(t, s.data[0], "--db="+s.db, "--partitions=8")
			start(t, nil, hello(t), "ai", s.joinFile())
			single.rings("Duke", 1)
			single.signal(syscall.SIGTERM).succeeds()
			for i, shards := range []int{9, 9, 4, 1} {
				s.start(shards).rings(2 + i)
				s.stop(atOnce)
			}
			s.start(3).rings(6)

			misfit := launch(t, t.TempDir(), clustered(s.db, "--shards=4")...)
			require.Equal(t, 2, misfit.wait())
			require.Contains(t, misfit.errs.String(), "the same number of shards: this one has 4")
			for _, d := range s.all {
				d.signal(syscall.SIGSTOP) // so that none takes over
			}
			for _, d := range s.all {
				d.kill()
			}
			s.start(3).rings(1)
		})
	}
}

// The AI keeps its objects while the daemons go one after the other, each with a part of them. It needs the processors for itself.
func TestManyObjectsOutliveTheirCluster(t *testing.T) {
	tier.Long(t)
	for _, count := range []int{1000, largeWorld} {
		t.Run(fmt.Sprint(count), func(t *testing.T) {
			s := newSite(t, testpg.URL(t), 3).start(3)
			game := run(t, s.all[0], ai.Place{}, count)
			objects := func() map[*Clock]bool {
				s.all[0].until(func() bool { return objectsAt(s.all) == count+1 }, "all objects")
				all := map[*Clock]bool{}
				require.NoError(t, game.DoWait(t.Context(), func(context.Context) error {
					for _, o := range ai.FindAll[Clock](game.Repository) {
						all[o] = true
					}
					return nil
				}))
				return all
			}
			before := objects()
			for _, shards := range []int{4, 1} {
				s.stop(true)
				s.start(shards)
				require.True(t, maps.Equal(before, objects()), "the AI has other objects than before")
			}
		})
	}
}

// The replica that is promoted knows only a daemon that has died since, as the leader and as the owner of the world.
func TestClusterOutlivesAReplicaThatIsBehind(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	primary := testpg.Own(t)
	replica := primary.Replica(t)
	join := func() *server { return serve(t, t.TempDir(), clustered(replica.FailoverURL(), "--shards=1")...) }
	const epoch, term = "SELECT max(epoch) FROM otpd_partition", "SELECT max(term) FROM otpd_daemon"
	all := []*server{join()}
	start(t, nil, hello(t), "ai", all[0].join)
	ringsAt(all, 1)
	require.NoError(t, replica.Detach(t.Context()))

	all = append(all, join(), join(), join())
	protected(all...)
	all[0].kill()
	all = all[1:]
	ringsAt(all, 2)
	lostEpoch, lostTerm := number(t, primary.URL(), epoch), number(t, primary.URL(), term)
	require.Less(t, number(t, replica.URL(), epoch), lostEpoch)
	require.NoError(t, primary.Kill())
	require.NoError(t, replica.Promote(t.Context()))

	all = append(all, join()) // at once: it must not take the cluster for dead
	require.Len(t, all[3].status().Daemons, 5, "with the dead one")
	ringsAt(all, 3)
	require.Equal(t, lostEpoch, number(t, replica.URL(), epoch), "the owner has restored its row")
	require.GreaterOrEqual(t, number(t, replica.URL(), term), lostTerm)

	owner, _ := protected(all...)
	owner.kill()
	ringsAt(without(all, owner), 4)
	require.Greater(t, number(t, replica.URL(), epoch), lostEpoch+1, "later epochs may have been lost, too")
}

// While a backup holds its locks, the leader dies, daemons join, and the whole cluster is stopped and started.
func TestClusterNeedsNoLockThatABackupHolds(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	s := newSite(t, testpg.URL(t), 3).start(1)
	start(t, nil, hello(t), "ai", s.joinFile())
	s.rings(1)
	conn, err := pgx.Connect(t.Context(), s.db)
	require.NoError(t, err)
	defer conn.Close(t.Context())
	_, err = conn.Exec(t.Context(), `BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; DO $$ BEGIN EXECUTE (SELECT 'LOCK TABLE ' ||
		string_agg(quote_ident(tablename), ', ') || ' IN ACCESS SHARE MODE' FROM pg_tables WHERE schemaname = 'public'); END $$`)
	require.NoError(t, err)

	protected(s.all...)
	s.all[0].kill()
	s.all[0] = serve(t, s.data[0], clustered(s.db, "--shards=1")...)
	s.rings(2)
	s.stop(true)
	s.start(2).rings(3)
}

// A fresh dump names the daemons of the original as alive. A daemon on it starts a world of its own. If the copy's rows do not
// expire, as with a clock that is behind, the daemon is refused.
func TestDaemonOnACopyDoesNotJoin(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	db, all, _ := square(t, 2)
	restored := func() string {
		dump, other := filepath.Join(t.TempDir(), "otpd.dump"), testpg.URL(t)
		pgProgram(t, "pg_dump", "--format=custom", "--file="+dump, db)
		pgProgram(t, "pg_restore", "--no-owner", "--exit-on-error", "--dbname="+other, dump)
		return other
	}
	const beat = "WITH d AS (UPDATE otpd_daemon SET seen = now() + interval '%s' RETURNING 1) SELECT count(*) FROM d"
	other := restored()
	require.EqualValues(t, 2, number(t, other, fmt.Sprintf(beat, "0 s"))) // however long the restore took
	apart := serveWith(t, other)
	require.NotContains(t, apart.errs.String(), "node joined")
	require.EqualValues(t, 9, apart.metric("otpd_partitions"))

	other = restored()
	number(t, other, fmt.Sprintf(beat, "1 hour"))
	refused := launch(t, t.TempDir(), clustered(other)...)
	require.Equal(t, 1, refused.wait())
	require.Contains(t, refused.errs.String(), "one a copy of the other")
	require.Len(t, all[0].status().Daemons, 2)
	ringsAt(all, 2)
}

// An AI starts with the join.url of a daemon that is down.
func TestJoinFileListsAllDaemons(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	s := newSite(t, testpg.URL(t), 3).start(1)
	for i, d := range s.all {
		var listed []string
		d.until(func() bool {
			text, err := os.ReadFile(filepath.Join(s.data[i], daemon.JoinFile))
			require.NoError(t, err)
			listed = strings.Split(strings.TrimSpace(string(text)), ",")
			return len(listed) == 3
		}, "all daemons in its join.url")
		require.ElementsMatch(t, []string{s.all[0].join, s.all[1].join, s.all[2].join}, listed)
	}
	s.all[0].signal(syscall.SIGTERM).succeeds()
	start(t, nil, hello(t), "ai", s.joinFile())
	ringsAt(s.all[1:], 1)
}
