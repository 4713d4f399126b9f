package server_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/ai/jobs"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/server"
)

// asTally makes the test binary a game that adds one to a stored count at each start, and prints it once it is stored.
const asTally = "SERVER_TEST_AS_TALLY"

type Tally struct {
	do.Object
	Name  string `do:"required,db,unique"`
	Count int64  `do:"required,db"`
}

func tallyGame() server.Game {
	flags := flag.NewFlagSet("", flag.ContinueOnError)
	goesOn := flags.Bool("go-on", false, "keep counting")
	addsJob := flags.Bool("add-job", false, "add a job, and run none")
	narrow := flags.Bool("narrow", false, "give the count a smaller type")

	return server.Game{
		Name: "tally", Flags: flags,
		Classes: func(r *do.Registry) error {
			if !*narrow {
				return errors.Join(r.Class(Tally{}), jobs.Register(r))
			}
			type Tally struct {
				do.Object
				Name  string `do:"required,db,unique"`
				Count int16  `do:"required,db"`
			}
			return errors.Join(r.Class(Tally{}), jobs.Register(r))
		},
		Start: func(repo *ai.Repository) error {
			if *addsJob {
				return nil
			}
			return startMailer(repo)
		},
		Restore: func(ctx context.Context, repo *ai.Repository) error {
			if *narrow {
				return nil
			}
			if *addsJob {
				if _, err := jobs.Add(ctx, repo, "mail", "welcome", "ann"); err != nil {
					return err
				}
			}
			if *goesOn {
				return repo.Do(func(ctx context.Context) error { return keepCounting(ctx, repo) })
			}
			return count(ctx, repo)
		},
	}
}

func startMailer(repo *ai.Repository) error {
	worker, err := jobs.NewWorker(repo, jobs.Config{Poll: 20 * time.Millisecond})
	if err != nil {
		return err
	}
	defer worker.Start()

	return jobs.Handle(worker, "mail", jobs.Policy{}, func(_ context.Context, _ jobs.Task, to string) error {
		fmt.Println("mailed", to)
		return nil
	})
}

func keepCounting(ctx context.Context, repo *ai.Repository) error {
	for repo.Sleep(ctx, 10*time.Millisecond) == nil {
		if err := count(ctx, repo); err != nil {
			fmt.Println("not counted:", err)
		}
	}
	return nil
}

func count(ctx context.Context, repo *ai.Repository) error {
	rows, err := ai.Query[Tally](ctx, repo, "Name", "all", 1)
	if err != nil {
		return err
	}

	tally := &Tally{Name: "all", Count: 1}
	if len(rows) == 0 {
		_, err = repo.CreateStored(ctx, tally, ai.Place{})
	} else {
		tally.Count += rows[0].Object.Count
		_, err = ai.Store(ctx, repo, rows[0].ID, tally, rows[0].Version)
	}
	if err == nil {
		fmt.Printf("counted %d.\n", tally.Count)
	}
	return err
}

// counter is a data directory of that game, and the setting db, which may be empty.
type counter struct {
	t        *testing.T
	data, db string
}

// onBothDatabases runs a test with a new world of each kind.
func onBothDatabases(t *testing.T, test func(t *testing.T, c counter)) {
	t.Parallel()
	t.Run("SQLite", func(t *testing.T) { t.Parallel(); test(t, newCounter(t, "")) })
	t.Run("PostgreSQL", func(t *testing.T) { t.Parallel(); test(t, newCounter(t, testpg.URL(t))) })
}

func newCounter(t *testing.T, db string) counter { return counter{t, t.TempDir(), db} }

func (c counter) file(name string) string { return filepath.Join(c.data, name) }

func (c counter) command(args ...string) *program {
	self, err := os.Executable()
	require.NoError(c.t, err)

	env := []string{asTally + "=1", "OTPD_DATA=" + c.data, "OTPD_DB=" + c.db, "AWS_ACCESS_KEY_ID="}
	if c.db != "" {
		dump, err := testpg.Program("pg_dump")
		require.NoError(c.t, err)
		env = append(env, "PATH="+filepath.Dir(dump)+string(filepath.ListSeparator)+os.Getenv("PATH"))
	}
	return run(c.t, env, self, args...)
}

// start starts the game in production.
func (c counter) start(flags ...string) *program {
	return c.command(freePorts(c.data, append(flags, inProduction...)...)...)
}

// counts runs the game in production until it has reached a count.
func (c counter) counts(n int, flags ...string) string {
	c.t.Helper()
	p := c.start(flags...).says(fmt.Sprintf("counted %d.", n)).says(`"ready"`)
	p.ends()
	return p.output()
}

var countedLine = regexp.MustCompile(`counted (\d+)\.`)

// lastCount returns the last count that the game has confirmed.
func (p *program) lastCount() int {
	all := countedLine.FindAllStringSubmatch(p.output(), -1)
	if len(all) == 0 {
		return 0
	}
	n, _ := strconv.Atoi(all[len(all)-1][1])
	return n
}

// countsOn waits until the game has confirmed further counts.
func (p *program) countsOn() *program {
	p.t.Helper()
	return p.says(fmt.Sprintf("counted %d.", p.lastCount()+3))
}

func (p *program) kill() {
	require.NoError(p.t, p.cmd.Process.Kill())
	p.status()
}
