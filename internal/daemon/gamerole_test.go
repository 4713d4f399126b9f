package daemon

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/messagedirector"
)

// Tally is the one object of the game "tally". It is only in memory.
type Tally struct {
	do.Object
	Count int64 `do:"ram"`
}

// Extra makes a release newer.
type Extra struct{ do.Object }

// wholeServer is a daemon with the game "tally" in its process.
type wholeServer struct {
	*Daemon
	repo   atomic.Pointer[ai.Repository] // nil: it does not have the role
	starts atomic.Int32

	mu   sync.Mutex
	text strings.Builder // its log. Guarded by mu.
}

func (s *wholeServer) Write(b []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.text.Write(b)
}

func (s *wholeServer) logged() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.text.String()
}

// tallyOptions describe a wholeServer. Without db it is a single daemon.
type tallyOptions struct {
	name, db, data string
	hangTimeout    time.Duration
	newer, once    bool
	startErr       error
	restoring      func()
	others         []HostedAI
}

func tryTally(t *testing.T, o tallyOptions) (s *wholeServer, err error) {
	tier.Integration(t)
	s, registry := new(wholeServer), do.NewRegistry()
	require.NoError(t, registry.Class(Tally{}))
	if o.newer {
		require.NoError(t, registry.Class(Extra{}))
	}
	if o.data == "" {
		o.data = t.TempDir()
	}
	log := slog.New(slog.NewTextHandler(s, nil))
	run := func(ctx context.Context, director *messagedirector.Director, ready func(ai.Measured)) error {
		repo, err := ai.Connect(ctx, ai.Config{
			Director: director, Registry: registry, Role: "tally", Log: log, Timeout: time.Minute, HangTimeout: o.hangTimeout, RestoreAtStart: true,
			Restore: func(ctx context.Context, repo *ai.Repository) (err error) {
				if o.restoring != nil {
					o.restoring()
				}
				if ai.Find[Tally](repo, do.WellKnown(2)) == nil {
					err = repo.CreateWait(ctx, do.New[Tally](), ai.Place{ID: do.WellKnown(2)})
				}
				s.repo.Store(repo)
				ready(repo)
				return err
			},
		})
		if err != nil && ctx.Err() != nil {
			return nil
		} else if err != nil {
			return err
		}
		s.starts.Add(1)
		if o.startErr != nil {
			repo.Close()
			return o.startErr
		}
		defer s.repo.Store(nil)
		return repo.Run(ctx)
	}
	s.Daemon, err = StartWith(t.Context(), Config{
		NodeName: o.name, Listen: "127.0.0.1:0", Bus: "127.0.0.1:0", Data: o.data, Dev: true, Migrate: "auto", Partitions: 4, Shards: 1, Agents: 1,
		DB: o.db, Cluster: o.db != "", BusToken: "secret", World: worldEnd,
	}, log, Hosted{Schema: registry.Schema(), AIs: append(o.others, HostedAI{Role: "tally", Restartable: !o.once, Run: run})})
	if err == nil {
		t.Cleanup(func() {
			if _ = s.Stop(); t.Failed() {
				t.Log(o.name, "\n", s.logged())
			}
		})
	}
	return s, err
}

func startTally(t *testing.T, o tallyOptions) *wholeServer {
	s, err := tryTally(t, o)
	require.NoError(t, err)
	return s
}

func eventually(t *testing.T, what string, ok func() bool) {
	t.Helper()
	require.Eventually(t, ok, time.Minute, 10*time.Millisecond, what)
}

// count waits until s has the role, and has it count.
func (s *wholeServer) count(t *testing.T) (n int64) {
	t.Helper()
	eventually(t, s.cfg.NodeName+" has the role", func() bool { return s.repo.Load() != nil })
	repo := s.repo.Load()
	require.NoError(t, repo.DoWait(t.Context(), func(ctx context.Context) error {
		tally := ai.Find[Tally](repo, do.WellKnown(2))
		tally.Count++
		n = tally.Count
		_, err := repo.IsActive(ctx, tally.ID()) // behind the change
		return err
	}))
	return n
}

// hang blocks the game's loop in a handler that has changed the tally, until wake is called. That returns when the handler has.
func (s *wholeServer) hang(t *testing.T) (wake func()) {
	repo, woken, returned := s.repo.Load(), make(chan struct{}), make(chan struct{})
	require.NoError(t, repo.DoThen(context.Background(), func(context.Context) error {
		ai.Find[Tally](repo, do.WellKnown(2)).Count = 100
		<-woken
		return nil
	}, func(error) { close(returned) }))
	return func() { close(woken); <-returned }
}

func (s *wholeServer) awaitStandby(t *testing.T) {
	eventually(t, "the shard has a standby", func() bool {
		shards := s.cluster.ownShards()
		return len(shards) == 1 && !shards[0].Standby.IsZero()
	})
}

func TestHungGameIsReplacedAndItsDaemonHandsOver(t *testing.T) {
	t.Parallel()
	db := testpg.URL(t)
	alpha := startTally(t, tallyOptions{name: "alpha", db: db, hangTimeout: 2 * time.Second})
	require.EqualValues(t, 1, alpha.count(t))
	beta := startTally(t, tallyOptions{name: "beta", db: db})
	alpha.awaitStandby(t)
	wake := alpha.hang(t)
	require.EqualValues(t, 2, beta.count(t))
	wake()
	require.ErrorIs(t, alpha.Wait(), ai.ErrHung)
	require.EqualValues(t, 3, beta.count(t))
	require.Regexp(t, `ERROR.*the loop hangs.*gamerole_test.go`, alpha.logged())
	require.Contains(t, alpha.logged(), "a shard has moved")
	require.Zero(t, beta.cluster.failovers.Load())
}

func TestSingleDaemonWhoseGameHangsSavesItsWorld(t *testing.T) {
	t.Parallel()
	o := tallyOptions{data: t.TempDir(), hangTimeout: 2 * time.Second}
	s := startTally(t, o)
	require.EqualValues(t, 1, s.count(t))
	defer s.hang(t)()
	require.ErrorIs(t, s.Wait(), ai.ErrHung)

	require.NoFileExists(t, filepath.Join(o.data, gameStoppedFile))

	slow := o
	slow.restoring = func() { time.Sleep(o.hangTimeout + time.Second) }
	s = startTally(t, slow)
	require.EqualValues(t, 2, s.count(t))
	require.NoError(t, s.Stop())
	require.FileExists(t, filepath.Join(o.data, gameStoppedFile))

	s = startTally(t, o)
	defer s.hang(t)()
	require.ErrorIs(t, s.Wait(), ai.ErrHung, "a single daemon exits each time")
	require.NoFileExists(t, filepath.Join(o.data, gameStoppedFile))
}

func TestRoleThatHasHungEndsNoFurtherDaemon(t *testing.T) {
	t.Parallel()
	o := tallyOptions{name: "alpha", db: testpg.URL(t), hangTimeout: 2 * time.Second}
	alpha := startTally(t, o)
	require.EqualValues(t, 1, alpha.count(t))
	o.name = "beta"
	beta := startTally(t, o)
	alpha.awaitStandby(t)

	defer alpha.hang(t)()
	require.ErrorIs(t, alpha.Wait(), ai.ErrHung)
	require.EqualValues(t, 2, beta.count(t))

	outlives := func(s *wholeServer, pause string) {
		t.Cleanup(s.hang(t))
		eventually(t, "the role is given back", func() bool {
			return regexp.MustCompile(`ERROR.*a role has hung again.*pause=` + pause).MatchString(s.logged())
		})
		eventually(t, "it runs again", func() bool { return s.repo.Load() != nil })
	}
	outlives(beta, "1s")
	outlives(beta, "2s")
	require.EqualValues(t, 3, beta.count(t))

	// A daemon that has started since then learns of the earlier hangs from the database.
	o.name = "gamma"
	gamma := startTally(t, o)
	eventually(t, "the daemons have met", func() bool { return len(gamma.Status(t.Context()).Daemons) >= 2 })
	require.True(t, gamma.reportHang(t.Context(), &runningAI{HostedAI: HostedAI{Name: "tally"}}))
	require.False(t, gamma.reportHang(t.Context(), &runningAI{HostedAI: HostedAI{Name: "other"}}))
}

func TestOldHangIsForgotten(t *testing.T) {
	backend, err := sqldb.OpenSQLite(t.Context(), filepath.Join(t.TempDir(), DatabaseFile))
	require.NoError(t, err)
	d := &Daemon{backend: backend, log: slog.New(slog.DiscardHandler)}
	hangs := func(role string) bool { return d.reportHang(t.Context(), &runningAI{HostedAI: HostedAI{Name: role}}) }

	require.False(t, hangs("town"))
	require.False(t, hangs("forest"))
	require.True(t, hangs("town"))

	_, err = backend.NoteHang(t.Context(), "town", time.Now().Add(-hangMemory))
	require.NoError(t, err)
	require.False(t, hangs("town"))

	require.NoError(t, backend.Close())
	here := &runningAI{HostedAI: HostedAI{Name: "town"}}
	require.False(t, d.reportHang(t.Context(), here))
	require.True(t, d.reportHang(t.Context(), here), "without the database")
}

// A process that has joined by the bus says goodbye, although its loop cannot.
func TestHungProcessLeavesItsRoleToAStandby(t *testing.T) {
	t.Parallel()
	s := startTally(t, tallyOptions{})
	connect := func(limit time.Duration) *ai.Repository {
		registry := do.NewRegistry()
		require.NoError(t, registry.Class(Tally{}))
		repo, err := ai.Connect(t.Context(), ai.Config{URL: s.JoinURL(), Registry: registry, Role: "other", HangTimeout: limit, Log: slog.New(slog.DiscardHandler)})
		require.NoError(t, err)
		return repo
	}
	first, ended := connect(time.Second), make(chan error, 1)
	require.NoError(t, first.Do(func(context.Context) error { <-t.Context().Done(); return nil }))
	go func() { ended <- first.Run(context.Background()) }()
	connect(0).Close()
	require.ErrorIs(t, <-ended, ai.ErrHung)
	eventually(t, "both have left", func() bool { return len(s.Status(t.Context()).Processes) == 0 })
}

func TestOtherDaemonsNameAGameThatIsStuck(t *testing.T) {
	t.Parallel()
	db := testpg.URL(t)
	alpha := startTally(t, tallyOptions{name: "alpha", db: db})
	alpha.count(t)
	beta := startTally(t, tallyOptions{name: "beta", db: db})
	named := func() bool {
		return slices.ContainsFunc(beta.Status(t.Context()).Stalling, func(s Stalling) bool { return s.Name == "alpha" && s.Blocked >= 3 })
	}
	wake := alpha.hang(t)
	eventually(t, "the status names it", named)
	require.Regexp(t, `WARN.*loop of a game is stuck.*name=alpha`, beta.logged())
	wake()
	eventually(t, "it has recovered", func() bool { return !named() })
	require.EqualValues(t, 101, alpha.count(t))
}

func (s *wholeServer) moveWorld(t *testing.T, to *wholeServer) {
	t.Helper()
	eventually(t, "the world moves", func() bool {
		_, err := s.MovePartition(t.Context(), 0, to.cfg.NodeName)
		return err == nil
	})
}

func TestRoleFollowsTheOwner(t *testing.T) {
	t.Parallel()
	db := testpg.URL(t)
	alpha := startTally(t, tallyOptions{name: "alpha", db: db})
	require.EqualValues(t, 1, alpha.count(t))
	beta := startTally(t, tallyOptions{name: "beta", db: db}) // which has waited longest
	gamma := startTally(t, tallyOptions{name: "gamma", db: db})
	alpha.moveWorld(t, gamma)
	require.EqualValues(t, 2, gamma.count(t))
	alpha.moveWorld(t, alpha)
	require.EqualValues(t, 3, alpha.count(t))
	require.Equal(t, []int32{2, 0, 1}, []int32{alpha.starts.Load(), beta.starts.Load(), gamma.starts.Load()})

	alpha.awaitStandby(t)
	require.NoError(t, alpha.Stop())
	if beta.hosting.hostOf(0) == nil {
		beta = gamma
	}
	require.EqualValues(t, 4, beta.count(t), "a rolling update")
}

func TestOneOfTwoRolesFollowsTheOwner(t *testing.T) {
	t.Parallel()
	o := tallyOptions{name: "alpha", db: testpg.URL(t)}
	o.others = []HostedAI{{Role: "fixed", Run: func(ctx context.Context, director *messagedirector.Director, ready func(ai.Measured)) error {
		repo, err := ai.Connect(ctx, ai.Config{Director: director, Registry: do.NewRegistry(), Guest: true, Role: "fixed", Log: slog.New(slog.DiscardHandler)})
		if err != nil {
			return nil // it has waited until the end; if not, the daemon fails because it has returned
		}
		ready(repo)
		return repo.Run(ctx)
	}}}
	alpha := startTally(t, o)
	shows := func(want ...string) {
		t.Helper()
		eventually(t, strings.Join(want, " "), func() bool {
			var got []string
			for _, r := range alpha.Status(t.Context()).AIRoles {
				if r.Active != nil {
					got = append(got, fmt.Sprint(r.Role, ": ", r.Active.Name, "+", len(r.Waiting)))
				}
			}
			return slices.Equal(got, want)
		})
	}
	shows("fixed: alpha+0", "tally: alpha+0")
	require.EqualValues(t, 1, alpha.count(t))
	o.name = "beta"
	beta := startTally(t, o)
	alpha.moveWorld(t, beta)
	require.EqualValues(t, 2, beta.count(t))
	require.False(t, beta.cluster.askForRole(t.Context(), "fixed"))
	shows("fixed: alpha+1", "tally: beta+1")
}

func TestRoleDoesNotFollowTheOwner(t *testing.T) {
	t.Parallel()
	for why, holder := range map[string]tallyOptions{"to an older release": {newer: true}, "of a game that is not restartable": {once: true}} {
		t.Run(why, func(t *testing.T) {
			t.Parallel()
			holder.name, holder.db = "alpha", testpg.URL(t)
			alpha := startTally(t, holder)
			alpha.count(t)
			beta := startTally(t, tallyOptions{name: "beta", db: holder.db})
			alpha.moveWorld(t, beta)
			require.False(t, beta.cluster.askForRole(t.Context(), "tally"))
			require.EqualValues(t, 2, alpha.count(t))
		})
	}
}

func TestRoleStaysAwayFromAnOwnerWhereItHasFailed(t *testing.T) {
	t.Parallel()
	db := testpg.URL(t)
	alpha := startTally(t, tallyOptions{name: "alpha", db: db})
	alpha.count(t)
	beta := startTally(t, tallyOptions{name: "beta", db: db, startErr: os.ErrNotExist})
	alpha.moveWorld(t, beta)

	eventually(t, "it fails", func() bool { return strings.Contains(beta.logged(), `ERROR msg="a role cannot start`) })
	require.EqualValues(t, 2, alpha.count(t))
	require.False(t, beta.cluster.askForRole(t.Context(), "tally"))
	require.NoError(t, beta.Ready())
}

func TestDaemonOfAClusterReportsItsCrash(t *testing.T) {
	t.Parallel()
	o := tallyOptions{name: "alpha", db: testpg.URL(t), data: t.TempDir()}
	running := filepath.Join(o.data, runningFile)
	s := startTally(t, o)
	require.FileExists(t, running)
	require.NoError(t, s.Stop())
	require.NotContains(t, s.logged(), crashed)
	require.NoFileExists(t, running)
	require.NoError(t, os.WriteFile(running, nil, 0o600)) // as a kill leaves it
	require.Regexp(t, "WARN.*"+crashed, startTally(t, o).logged())
}
