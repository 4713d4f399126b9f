package compat

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/testpg"
)

// A release writes a database with a ledger, linked logins, waiting jobs and pruned zones. Today's programs open it
// without a migration, show what the release has shown, and go on with all of it.
func TestDatabaseOfAReleaseOpensWhole(t *testing.T) {
	t.Parallel()
	eachOf(t, releases[firstWithLedger:], func(t *testing.T, r *release) {
		t.Parallel()

		t.Run("new build", func(t *testing.T) {
			t.Parallel()
			onEachDatabase(t, func(t *testing.T, args ...string) {
				m := writeManor(t, r, args)
				m.serveWhole(m.now)
				m.goesOn()
			})
		})

		t.Run("released AI in a cluster", func(t *testing.T) {
			t.Parallel()
			m := writeManor(t, r, []string{"--db=" + testpg.URL(t), "--cluster", "--bus-token=secret"})
			m.serveApart(m.now, m.old)
			m.goesOn()
		})

		t.Run("released daemon", func(t *testing.T) {
			t.Parallel()
			m := writeManor(t, r, nil)
			m.serveApart(m.old, m.now)
			m.goesOn()
		})

		t.Run("copied", func(t *testing.T) {
			t.Parallel()
			m := writeManor(t, r, nil)
			m.copyTo(testpg.URL(t))
			m.serveWhole(m.now)
			m.goesOn()
		})
	})
}

// manor is a world of package manor.
type manor struct {
	upgrade
	tool side // has the otpd that belongs to the running daemon

	// What the release has left behind.
	token, code string
	shown       map[string]string   // by the words of manorViews
	stored      map[string][]string // by the names of manorTables
}

var (
	// manorViews are commands that show what is stored. The release's otpd runs them, so additions do not appear.
	manorViews = []string{
		"ledger", "ledger --player=anna", "ledger --zone=3000/1", "zones list 3000", "account show steam/1401",
	}

	// manorTables must not change by being opened. The marks of zones are in otpd_object.
	manorTables = []string{
		"Account", "AccountLogin", "Job", "Purse", "House", "Tree",
		"otpd_ledger", "otpd_object", "otpd_restriction", "otpd_schema",
	}

	resetCode = regexp.MustCompile(`\b[0-9A-Z]{4}(-[0-9A-Z]{4}){3}\b`)
)

// gift may be given to each purse only once.
const gift = "object add Purse Gold=7 --once=outage"

// startManor starts the whole server of a release.
func startManor(t *testing.T, r *release, args []string) *manor {
	m := &manor{upgrade: newUpgrade(t, r, args)}
	m.tool = m.old
	m.serveBy(m.data, m.old.program("manor"), append([]string{"--migrate=auto"}, args...)...)
	m.daemon.says("the manor stands\n")
	return m
}

// writeManor plays with the programs of a release, and stops them.
func writeManor(t *testing.T, r *release, args []string) *manor {
	m := startManor(t, r, args)

	// The second login is unlinked again, and both orders wait for the market to open.
	require.Equal(t, "anna 1 2 1", m.session(m.old, "signup", "link=1401", "link=1402", "unlink=1402"))
	require.Equal(t, "anna {} 90 80", m.session(m.old, "enter=1401", "settle=2", "order=rope", "order=lamp"))
	m.token = strings.TrimPrefix(m.session(m.old, "enter=1401", "token"), "anna ")

	// Zone 1 is pruned, zone 2 has the house, and zone 3 is as it was generated.
	require.Equal(t, "anna 1 1", m.session(m.old, "enter=1401", "walk=1", "walk=3"))
	m.untilAsleep()
	require.Contains(t, m.otpd(m.old, "zones prune 3000 1"), "pruned 1 zone with 1 thing")

	require.Equal(t, "added to 1 object\n", m.otpd(m.old, gift))
	m.otpd(m.old, "account mute anna shouting --for=7d")
	m.code = resetCode.FindString(m.otpd(m.old, "account reset anna --for=7d"))
	require.NotEmpty(t, m.code)

	m.untilJobs(
		"auction/manor waiting", "curse/manor failed", "deliver/lamp waiting", "deliver/rope waiting",
		"rent/manor waiting", "welcome/manor done",
	)
	m.shown = m.views()
	require.Regexp(t, `Gold: 90 -> 80 .*Market.Order, called by player anna`, m.shown["ledger --player=anna"])
	pruned := "^No such entries" // since 0.6.0, those of generated things go with their rows
	if r == releases[firstWithLedger] {
		pruned = `Tree .* delete Wood: 5 -> none`
	}
	require.Regexp(t, pruned, m.shown["ledger --zone=3000/1"])

	m.daemon.end()
	m.stored = m.tables()
	return m
}

// serveWhole starts the game of a side with the daemon that it contains.
func (m *manor) serveWhole(s side) {
	m.serveBy(m.data, s.program("manor"), append([]string{"--migrate=manual"}, m.args...)...)
	m.tool = s
	m.game = m.daemon
	m.game.says("the manor stands\n")
}

// serveApart starts the daemon of one side, and the game of another.
func (m *manor) serveApart(daemon, game side) {
	m.serve(daemon, m.data, append([]string{"--migrate=manual"}, m.args...))
	m.tool = daemon
	m.game = start(m.t, game.program("manor"), "--join="+m.join)
	m.game.says("the manor stands\n")
}

// copyTo is copyDatabase for a manor whose tables are compared later.
func (m *manor) copyTo(url string) {
	m.copyDatabase(url)
	m.stored = m.tables() // the two databases print their values differently
}

// goesOn checks that the running programs have all that the release has left behind, and can use it.
func (m *manor) goesOn() {
	require.Equal(m.t, m.stored, m.tables())
	require.Equal(m.t, m.shown, m.views())

	m.zonesGoOn()
	m.jobsGoOn()
	m.ledgerGoesOn()
	m.loginsGoOn()

	said := m.game.end()
	require.Equal(m.t, []string{"generated zone 1"}, linesWith("generated ", said))
	require.Equal(m.t, []string{"ran deliver/lamp", "ran deliver/rope", "ran rent/manor"}, linesWith("ran ", said))
}

func (m *manor) zonesGoOn() {
	require.Equal(m.t, "anna 1 2 1", m.session(m.old, "enter=1401", "walk=1", "walk=2", "walk=3"))
	m.untilAsleep()

	// The mark that the release gave zone 3 still proves that nothing has changed there.
	require.Equal(m.t, "pruned 2 zones with 2 things; spared: 1 changed\n", m.otpd(m.tool, "zones prune 3000"))
}

func (m *manor) jobsGoOn() {
	m.session(m.now, "enter=1401", "open")
	m.game.says("ran rent/manor\n")
	m.untilJobs(
		"auction/manor waiting", "curse/manor failed", "deliver/lamp done", "deliver/rope done",
		"rent/manor waiting", "welcome/manor done",
	)
}

// ledgerGoesOn checks that the entries of both releases add up to the purse.
func (m *manor) ledgerGoesOn() {
	require.Contains(m.t, m.otpd(m.tool, gift), "1 had it already")

	var ledger struct {
		Entries []struct {
			Field, Key string
			Amount     float64
		}
	}
	require.NoError(m.t, json.Unmarshal([]byte(m.otpd(m.tool, "ledger --player=anna --json")), &ledger))

	sums := map[string]float64{}
	for _, entry := range ledger.Entries {
		if entry.Field == "Gold" || entry.Field == "Bag" {
			sums[entry.Field+entry.Key] += entry.Amount
		}
	}
	require.Equal(m.t, map[string]float64{"Gold": 87, "Bagbread": 1, "Bagrope": 3, "Baglamp": 3}, sums)
	require.Equal(m.t, []string{"87"}, m.query(`SELECT "Gold" FROM "Purse"`))
}

func (m *manor) loginsGoOn() {
	require.Equal(m.t, "anna", m.session(m.old, "resume="+m.token))
	require.Equal(m.t, "anna", m.session(m.now, "signin=correct horse"))
	require.NotEqual(m.t, "anna", m.session(m.old, "enter=1402"), "this login was unlinked")

	shout := []string{"play", m.addr, m.pin, "enter=1401", "shout=hello"}
	require.Regexp(m.t, "you are muted until .*: shouting", refusal(m.t, m.old.program("manor"), shout))

	require.Equal(m.t, "{} anna", m.session(m.old, "reset="+m.code, "signin=battery staple"))
}

// session plays some steps with the client of a side, and returns their results with spaces in between.
func (m *manor) session(s side, steps ...string) string {
	m.t.Helper()
	out, err := run(".", s.program("manor"), append([]string{"play", m.addr, m.pin}, steps...)...)
	require.NoError(m.t, err)
	return strings.Join(strings.Fields(string(out)), " ")
}

func (m *manor) views() map[string]string {
	all := map[string]string{}
	for _, words := range manorViews {
		all[words] = m.otpd(m.old, words)
	}
	return all
}

func (m *manor) tables() map[string][]string {
	all := contents(m.t, addressOf(m.data, m.args))

	some := map[string][]string{}
	for _, table := range manorTables {
		require.NotEmpty(m.t, all[table], table)
		some[table] = all[table]
	}
	return some
}

// untilAsleep waits until only the estate is in memory.
func (m *manor) untilAsleep() { m.settled(1) }

// stateOfJob finds the state in "deliver/rope deliver/done/2027-01-01".
var stateOfJob = regexp.MustCompile(` \w+/([a-z]+).*`)

// untilJobs waits until the table has exactly these jobs, each with its key and state, in ascending order.
func (m *manor) untilJobs(want ...string) {
	m.t.Helper()
	m.daemon.until(strings.Join(want, ", "), func() bool {
		jobs := m.query(`SELECT "Key" || ' ' || "State" FROM "Job"`)
		for i, job := range jobs {
			jobs[i] = stateOfJob.ReplaceAllString(job, " $1")
		}
		return slices.Equal(want, jobs)
	})
}

// linesWith returns the lines of a text that have a prefix, in ascending order.
func linesWith(prefix, text string) []string {
	lines := slices.DeleteFunc(strings.Split(text, "\n"), func(line string) bool {
		return !strings.HasPrefix(line, prefix)
	})
	slices.Sort(lines)
	return lines
}
