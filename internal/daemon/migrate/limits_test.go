package migrate

import (
	"database/sql"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/daemon"
)

// Three releases of a game. The second tightens a limit. The third renames that field, and tightens another.
const (
	looseHero = `dclass Hero { int32(0-1000) Gold required db; int32(0-1000) XP required db; };`
	tightHero = `dclass Hero { int32(0-100) Gold required db; int32(0-1000) XP required db; };`
	thirdHero = `dclass Hero { int32(0-100) XP required db; int32(0-100) Coins required db /*3 was="Gold" */; };`
)

// heroes is a data directory whose only hero has 500 in both fields.
type heroes struct {
	t    *testing.T
	data string
	db   *sql.DB
}

func newHeroes(t *testing.T) *heroes {
	h := &heroes{t: t, data: t.TempDir()}
	require.NoError(t, command(t, "", h.data, looseHero).Up(t.Context()))

	var err error
	h.db, err = sql.Open("sqlite", filepath.Join(h.data, daemon.DatabaseFile))
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, h.db.Close()) })

	const made = "2026-01-31T12:00:00.000000Z"
	_, err = h.db.Exec(`INSERT INTO "Hero" VALUES (?, 1, ?, ?, 500, 500)`, do.NewID(1, 1, 1).String(), made, made)
	require.NoError(t, err)
	return h
}

// run starts and stops a daemon with a schema.
func (h *heroes) run(text string) {
	cfg := daemon.Config{
		Listen: "127.0.0.1:0", Data: h.data, Dev: true, Migrate: "manual", Partitions: 2, Shards: 1, Agents: 1,
		Schema: filepath.Join(h.t.TempDir(), "game.dc"),
	}
	require.NoError(h.t, os.WriteFile(cfg.Schema, []byte(text), 0o600))

	d, err := daemon.Start(h.t.Context(), cfg, slog.New(slog.DiscardHandler))
	require.NoError(h.t, err)
	require.NoError(h.t, d.Stop())
}

// replace migrates to the third release, and returns the hero's coins and XP, and the output.
func (h *heroes) replace(tighten bool) (values [2]int, output string) {
	var plan, up strings.Builder
	c := command(h.t, "", h.data, thirdHero)
	c.Replace = true
	c.Tighten = tighten

	c.Out = &plan
	require.NoError(h.t, c.Plan(h.t.Context()))
	c.Out = &up
	require.NoError(h.t, c.Up(h.t.Context()))
	require.Equal(h.t, up.String()+"-- nothing was changed\n", plan.String())

	require.NoError(h.t, h.db.QueryRow(`SELECT "Coins", "XP" FROM "Hero"`).Scan(&values[0], &values[1]))
	return values, up.String()
}

func TestReplaceLeavesLimitsThatWereTightenedEarlier(t *testing.T) {
	for name, deploy := range map[string]func(*heroes){
		"by a start": func(h *heroes) { h.run(tightHero) },
		"by migrate up": func(h *heroes) {
			require.NoError(h.t, command(h.t, "", h.data, tightHero).Up(h.t.Context()))
		},
		"with a new class": func(h *heroes) {
			h.run(tightHero + "dclass Sign {};")
			h.run(looseHero) // a rollback changes nothing
		},
	} {
		t.Run(name, func(t *testing.T) {
			h := newHeroes(t)
			deploy(h)

			for range 2 {
				values, output := h.replace(false)
				require.Equal(t, [2]int{500, 0}, values, "only the limit that this migration tightens is applied")
				require.Contains(t, output, "Hero.Coins stays int32(0..1000) in the cluster")
				require.NotContains(t, output, "Hero.XP stays")
				h.run(thirdHero)
			}

			values, output := h.replace(true)
			require.Equal(t, [2]int{0, 0}, values)
			require.Contains(t, output, "set aside: 1 value")
			require.NotContains(t, output, "--tighten")
		})
	}
}

// An earlier otpd has not recorded which limits were tightened.
func TestReplaceLeavesAllLimitsOfAnEarlierOtpd(t *testing.T) {
	h := newHeroes(t)
	_, err := h.db.Exec("UPDATE otpd_schema SET text = ?", looseHero)
	require.NoError(t, err)

	values, output := h.replace(false)
	require.Equal(t, [2]int{500, 500}, values)
	require.Contains(t, output, "Hero.XP stays")
}

func TestTightenNeedsReplace(t *testing.T) {
	c := command(t, "", newHeroes(t).data, tightHero)
	c.Tighten = true
	require.ErrorIs(t, c.Up(t.Context()), daemon.ErrConfig)
}
