package server_test

import (
	"database/sql"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/tier"
)

const (
	heroesCreated = "heroes: created"
	heroesKept    = "heroes: [Ann Lee 5] [Ann Lee 5]" // in the database, and in the saved world
)

var inProduction = []string{"--proxies=127.0.0.1", "--migrate=auto"}

// serves runs a release as a whole server until it has said something, and returns its output.
func (s *site) serves(release, says string, flags ...string) string {
	s.t.Helper()
	p := s.start(release, freePorts(s.data, flags...)...).says(says).says(`"ready"`)
	s.stop(p)
	return p.output()
}

func (s *site) copies() []string {
	found, err := filepath.Glob(filepath.Join(s.data, "before-dev-*"))
	require.NoError(s.t, err)
	return found
}

func (s *site) execSQL(text string, args ...any) {
	db, err := sql.Open("sqlite", filepath.Join(s.data, "otpd.db"))
	require.NoError(s.t, err)
	defer db.Close()

	_, err = db.ExecContext(s.t.Context(), text, args...)
	require.NoError(s.t, err)
}

func TestImpliedDevModeLeavesProductionData(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	s, restored := newSite(t), newSite(t)
	s.serves("1", heroesCreated, inProduction...)
	s.serves("1", heroesKept)
	require.NoError(t, os.Mkdir(restored.data, 0o700))
	s.execSQL("VACUUM INTO ?", filepath.Join(restored.data, "otpd.db"))

	for release, command := range map[string]string{"2": "migrate up --data", "3": "migrate up --replace --data"} {
		for _, at := range []*site{s, restored} {
			p := at.start(release, freePorts(at.data)...).says("so it was left unchanged")
			require.Equal(t, 1, p.status())
			require.Contains(t, strings.ReplaceAll(p.output(), `"`, ""), p.cmd.Path+" "+command+" "+at.data)
		}
	}
	s.serves("1", heroesKept, inProduction...)
	require.Empty(t, s.copies())

	s.serves("3", heroesKept, "--dev")
	s.serves("3", heroesKept, "--dev")
	require.Len(t, s.copies(), 1)

	p := s.start("1", freePorts(s.data)...).says("so it was left unchanged")
	require.Equal(t, 1, p.status())
	require.NotContains(t, p.output(), "otpd migrate")
}

func TestImpliedDevModeCopiesUnmarkedDataOnce(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	s := newSite(t)
	s.serves("1", heroesCreated)
	s.serves("1", heroesKept, inProduction...)
	s.execSQL("DELETE FROM otpd_object WHERE class = 'has run in production'") // as release 0.5.0 leaves it

	s.serves("1", heroesKept)
	require.Empty(t, s.copies(), "nothing was converted")

	output := s.serves("3", heroesKept)
	s.serves("1", "heroes:")
	require.Len(t, s.copies(), 1)

	s.data = s.copies()[0]
	require.Contains(t, output, filepath.Base(s.data))
	s.serves("1", heroesKept, inProduction...)
}

func TestDevModeKeepsNoCopiesOfItsOwnData(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	s := newSite(t)
	s.serves("1", heroesCreated, "--dev")
	s.serves("3", heroesKept)
	require.Zero(t, s.start("1", "migrate", "up", "--replace").status())
	s.serves("3", "heroes:")
	require.Empty(t, s.copies())
}

func TestProgramWithSeveralRolesHasItsOwnName(t *testing.T) {
	t.Parallel()
	p := runMaps(t, "--help")
	require.Zero(t, p.status())
	require.Contains(t, p.output(), "Usage: "+strings.TrimSuffix(filepath.Base(p.cmd.Path), ".exe"))
}
