package server_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/daemon/migrate"
	"github.com/otpd/otpd/internal/operator/rollout"
	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/internal/rig/tier"
)

// updatesPage returns the manual's pages on updates and migrations as one text.
func updatesPage(t *testing.T) string {
	updates, err := os.ReadFile("../docs/games/updates.md")
	require.NoError(t, err)
	migrations, err := os.ReadFile("../docs/games/migrations.md")
	require.NoError(t, err)

	return string(updates) + string(migrations)
}

// Each row of the page's table has examples here. Both the advice and the commands, on a real database, must agree with it.
func TestTableOfChanges(t *testing.T) {
	const before = `dclass Hero {
  int32(0-100) Gold required db;
  blob Bag required db; //! type="[2]int8"
  string Name required db index;
  string Mail required db;
};
dclass Pet {};
`
	examples := map[string][]string{ // pairs of old and new text
		"only code":                           {"", ""},
		"append a call":                       {"Mail required db;", "Mail required db; int8 Mood ram; Wave();"},
		"loosen a limit":                      {"(0-100)", "(0-200)"},
		"tighten a limit":                     {"(0-100)", "(0-50)"},
		"replace a field by":                  {"string Mail required db;", "//! gone;"},
		"remove a class":                      {"dclass Pet {};", ""},
		"drop `index`":                        {"db index", "db"},
		"append a `db` field":                 {"Mail required db;", "Mail required db; int8 Level = 1 required db;"},
		"add `index`":                         {"Gold required db", "Gold required db index"},
		"append a member":                     {"[2]", "[3]"},
		"add a [step]":                        {"dclass Pet {};", "dclass Pet {}; /*3 step 1; */"},
		"[rename]":                            {"Gold required db", `Coins required db /*3 was="Gold" */`},
		"change a field's type":               {"int32", "int64"},
		"change any other keyword":            {"Mail required db", "Mail required db unique"},
		"insert, delete or reorder fields":    {"  int32(0-100) Gold required db;\n", ""},
		"change the parent of a class, or an": {"dclass Pet", "dclass Pet : Hero"},
	}
	needs := map[string]rollout.Need{"nothing": rollout.Nothing, "a restart": rollout.Stop, "a restart, and they need a new client": rollout.Clients}
	deployed, err := do.ParseSchema([]byte(before))
	require.NoError(t, err)
	rows := regexp.MustCompile("(?m)^\\| (.+) \\| (none|`up[^`]*`) \\| (.+) \\| (none|`up[^`]*`) \\|$").FindAllStringSubmatch(updatesPage(t), -1)
	require.Len(t, rows, len(examples))
	for _, row := range rows {
		t.Run(row[1], func(t *testing.T) {
			t.Parallel()
			var edit []string
			for start, e := range examples {
				if strings.HasPrefix(row[1], start) {
					edit = e
				}
			}
			require.NotNil(t, edit, "the row has no example")
			next, err := do.ParseSchema([]byte(strings.Replace(before, edit[0], edit[1], 1)))
			require.NoError(t, err)
			advice, err := rollout.Advise(deployed, next)
			require.NoError(t, err)
			require.Contains(t, needs, row[3])
			if want := needs[row[3]]; row[2] == "`up`" {
				require.Equal(t, rollout.Migration, advice.Need)
			} else {
				require.Equal(t, want, advice.Need)
			}

			data := t.TempDir()
			// deploy checks that a command is both needed and enough.
			deploy := func(s *do.Schema, command string) {
				var out strings.Builder
				c := migrate.Command{Data: data, Schema: s, Out: &out, Notices: new(strings.Builder)}
				c.Replace, c.Grow = strings.Contains(command, "--replace"), strings.Contains(command, "--grow")
				plain := migrate.Command{Data: data, Schema: s, Out: &out, Notices: c.Notices}
				require.Equal(t, c.Replace || c.Grow, plain.Plan(t.Context()) != nil, command)
				require.Equal(t, command == "none", strings.Contains(out.String(), "nothing to do"), "%s: %s", command, &out)
				if s.Step() > 0 {
					require.ErrorContains(t, c.Up(t.Context()), "mygame migrate up --replace", "otpd has no steps")
					return
				}
				require.NoError(t, c.Up(t.Context()))
				require.NoError(t, plain.Plan(t.Context()))
			}
			require.NoError(t, (&migrate.Command{Data: data, Schema: deployed, Out: new(strings.Builder), Notices: new(strings.Builder)}).Up(t.Context()))
			deploy(next, row[2])
			deploy(deployed, row[4])
		})
	}
}

// site runs the page's commands. Its programs are this test binary.
type site struct {
	t        *testing.T
	data, db string
	blocks   []string
}

func newSite(t *testing.T) *site {
	s := &site{t: t, data: filepath.Join(t.TempDir(), "otpd-data")}
	for _, m := range regexp.MustCompile("(?ms)^```sh\n(.*?)^```").FindAllStringSubmatch(updatesPage(t), -1) {
		s.blocks = append(s.blocks, m[1])
	}
	return s
}

func (s *site) start(release string, args ...string) *program {
	self, err := os.Executable()
	require.NoError(s.t, err)
	env := []string{asRelease + "=" + release, "OTPD_DATA=" + s.data}
	if s.db != "" {
		env = append(env, "OTPD_DB="+s.db)
	}
	return run(s.t, env, self, args...)
}

// daemon starts one that does not migrate by itself.
func (s *site) daemon() *program {
	return s.start("daemon", freePorts(s.data, "--dev", "--migrate=manual")...).says("ready")
}

func (s *site) join(release string) *program {
	return s.start(release, "--join", "file:"+filepath.Join(s.data, "join.url"))
}

func (s *site) stop(programs ...*program) {
	for _, p := range programs {
		require.NoError(s.t, p.cmd.Process.Signal(syscall.SIGTERM))
		require.Zero(s.t, p.status(), p.output())
	}
}

// next runs the next block of commands, in which mygame is a release. It returns their output, and the game if they have started it.
func (s *site) next(release string) (output string, game *program) {
	block := s.blocks[0]
	s.blocks = s.blocks[1:]
	for line := range strings.Lines(block) {
		line, _, _ = strings.Cut(line, "#")
		if s.db != "" { // the variables say where it is
			line = strings.ReplaceAll(line, "--data otpd-data", "")
		}
		words := strings.Fields(strings.ReplaceAll(line, "otpd-data", s.data))
		require.Equal(s.t, "./mygame", words[0])
		p := s.start(release, words[1:]...)
		if words[1] == "--join" {
			return output, p
		}
		require.Zero(s.t, p.status(), p.output())
		output += p.output()
	}
	return output, nil
}

func (s *site) follow() {
	t := s.t
	require.Zero(t, s.start("1", "migrate", "up").status())
	daemon := s.daemon()
	old := s.join("1").says("heroes: created")

	require.Equal(t, 1, s.join("2").says("migrate up").status())
	output, game := s.next("2")
	require.Contains(t, output, "Level")
	game.says("another process has the role")
	s.stop(old)
	game.says("heroes: [Ann Lee 5 1] [Ann Lee 5 1]")

	require.Equal(t, 1, s.join("3").says("step 1 has not run yet").says("mygame migrate up --replace").status())
	require.Equal(t, 1, s.start("3", "migrate", "up").says("mygame migrate up --replace").status())
	output, _ = s.next("3")
	require.Contains(t, output, "nothing was changed")
	s.stop(game, daemon)
	output, _ = s.next("3")
	require.Contains(t, output, "Coins (was Gold)")
	daemon = s.daemon()
	s.stop(s.join("3").says("heroes: [Ann Lee 5] [Ann Lee 5]"), daemon)

	s.next("2")
	daemon = s.daemon()
	s.stop(s.join("2").says("converted up to step 1").says("heroes: [Ann Lee 5 1] [Ann Lee 5 1]"), daemon)
	require.Empty(t, s.blocks, "commands that were not run")
}

func TestCommandsOfTheUpdatesPage(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	newSite(t).follow()
}

func TestCommandsOfTheUpdatesPageOnPostgreSQL(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	s := newSite(t)
	s.db = testpg.URL(t)
	s.follow()
}

func TestDevModeRunsSteps(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	s := newSite(t)
	s.stop(s.start("1", freePorts(s.data)...).says("heroes: created").says("ready"))

	// A daemon of its own lacks the code, and must not set the names aside.
	daemon := s.start("daemon", freePorts(s.data, "--dev")...).says("ready")
	require.Equal(t, 1, s.join("3").says("mygame migrate up --replace").status())
	require.NotContains(t, daemon.output(), "restarting the world")
	s.stop(daemon)

	s.stop(s.start("3", freePorts(s.data)...).says("heroes: [Ann Lee 5] [Ann Lee 5]").says("ready"))
}
