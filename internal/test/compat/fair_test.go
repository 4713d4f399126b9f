package compat

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// fairScene is package fair: leaderboards, alarms, and messages and jobs of each fate. It comes with a backup.
var fairScene = scene{name: "fair", since: "0.7.0", setups: []setup{onSQLite, onPostgres}, write: writeFair}

// backupFile is what otpd backup has written while the fair ran.
const backupFile = "fair.backup"

var (
	// scoreViews need a running game.
	scoreViews = []string{"scores boards", "scores top fish", "scores top laps"}

	fairJobs = []string{"greet/anna done", "prize/anna waiting", "spoil/anna failed"}
)

const (
	fishStandings = "1/3 cleo 1099511627776, 2/3 bert 1099511627776, 3/3 anna -5"
	lapsStandings = "1/3 anna -5, 2/3 cleo 1099511627776, 3/3 bert 1099511627776"
)

func writeFair(u *upgrade) {
	u.start(u.old)
	u.startFair(u.old)

	u.call("6000 Open")
	u.untilMessages("Draw waiting", "Pay waiting", "Refund failed", "Retire waiting", "Tip waiting")
	u.untilParked(2)
	u.untilJobs(fairJobs...)
	require.Equal(u.t, fishStandings+", "+lapsStandings, u.call("6000 Standings"))
	u.showViews(scoreViews...)
	u.game.end()

	u.showViews(messageViews...)
	u.otpd(u.old, "backup "+filepath.Join(u.data, backupFile)+" "+strings.Join(u.args, " "))
	u.daemon.end()
}

func (u *upgrade) startFair(s side, args ...string) {
	u.game = start(u.t, s.program("fair"), append(args, "--join="+u.join)...)
	u.game.says("the fair stands\n")
}

func TestStoredFairOpensWhole(t *testing.T) {
	fairScene.each(t, func(u *upgrade) { u.fairGoesOn() })
}

// A backup is restored on a new machine: into an empty data directory, and an empty database.
func TestStoredBackupRestoresTheWorld(t *testing.T) {
	fairScene.each(t, func(u *upgrade) {
		backup := filepath.Join(u.data, backupFile)
		u.data, u.args = u.t.TempDir(), u.setup.args(u.t)

		restore := slices.Concat([]string{"restore", backup, "--yes", "--data=" + u.data}, u.args)
		_, err := run(".", u.now.program("otpd"), restore...)
		require.NoError(u.t, err)
		u.fairGoesOn()
	})
}

// fairGoesOn checks that today's programs show all that the release has left behind, and that each message, alarm and
// job then takes effect once.
func (u *upgrade) fairGoesOn() {
	u.start(u.now, "--migrate=manual")
	u.requireViews(messageViews...)
	u.untilParked(2)
	u.untilJobs(fairJobs...)

	u.startFair(u.now, "--fixed")
	u.requireViews(scoreViews...)
	require.Equal(u.t, fishStandings+", "+lapsStandings, u.call("6000 Standings"))

	u.call("6000 Compete")
	require.Equal(u.t, "1/3 anna 2199023255547, 2/3 cleo 1099511627776, 3/3 bert 1099511627776, "+lapsStandings,
		u.call("6000 Standings"), "the second board is closed")

	const gold = `SELECT "Gold" FROM "Angler" WHERE "Name" = 'anna'`
	u.call("6000 Build")
	u.untilJobs("greet/anna done", "prize/anna done", "spoil/anna failed")
	u.untilMessages("Pay waiting", "Retire waiting")
	require.Equal(u.t, []string{"11111"}, u.query(gold))

	// Setting the stored alarm moves it, and does not add a second one.
	u.call("6000 Retire")
	u.untilMessages("Pay waiting")
	require.Equal(u.t, []string{"111111"}, u.query(gold))

	require.Equal(u.t, []string{"ran prize"}, linesWith("ran ", u.close()))
}
