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

// manorScene is package manor: a ledger, linked logins, waiting jobs and pruned zones.
var manorScene = scene{
	name: "manor", since: "0.5.0", setups: []setup{onSQLite, onPostgres, inCluster}, write: writeManor,
}

// Today's programs open a stored manor without a migration, show what its release has shown, and go on with all of it.
// In the cluster, the game is a binary of the last release.
func TestStoredManorOpensWhole(t *testing.T) {
	manorScene.each(t, func(u *upgrade) {
		m := storedManor(u)
		if u.setup == inCluster {
			m.serveApart(m.now, m.old)
		} else {
			m.serveWhole(m.now)
		}
		m.goesOn()
	})
}

func TestStoredManorIsCopied(t *testing.T) {
	manorScene.eachOf(t, manorScene.since, []setup{onSQLite}, func(u *upgrade) {
		m := storedManor(u)
		m.copyTo(testpg.URL(u.t))
		m.serveWhole(m.now)
		m.goesOn()
	})
}

func TestNewManorRunsOnTheReleasedDaemon(t *testing.T) {
	manorScene.eachOf(t, lastVersion(), []setup{onSQLite}, func(u *upgrade) {
		m := storedManor(u)
		m.serveApart(m.old, m.now)
		m.goesOn()
	})
}

// The export brings the player into a world that never had her, with her login, her purse and her house.
func TestStoredExportRestoresBelongings(t *testing.T) {
	manorScene.eachOf(t, manorScene.since, []setup{onSQLite, onPostgres}, func(u *upgrade) {
		m, want := &manor{upgrade: u}, u.query(`SELECT otpd_id, "Account", "Gold", "Bag" FROM "Purse"`)

		m.data, m.args = u.t.TempDir(), u.setup.args(u.t)
		m.serveBy(m.data, m.now.program("manor"), m.args...)
		m.daemon.says("the manor stands\n")
		m.restoreExport("anna")

		require.Equal(u.t, want, u.query(`SELECT otpd_id, "Account", "Gold", "Bag" FROM "Purse"`))
		require.Equal(u.t, "anna 2", m.session(m.now, "enter=1401", "walk=2"))
		m.daemon.end()
	})
}

// manor is a world of package manor.
type manor struct {
	*upgrade
	tool   side                // has the otpd that belongs to the running daemon
	stored map[string][]string // what the release has left behind, by the names of manorTables
}

var (
	// manorViews are commands that show what is stored.
	manorViews = []string{
		"ledger", "ledger --player=anna", "ledger --zone=3000/1", "zones list 3000", accountView,
	}

	// manorTables must not change by being opened. The marks of zones are in otpd_object.
	manorTables = []string{
		"Account", "AccountLogin", "Job", "Purse", "House", "Tree",
		"otpd_ledger", "otpd_object", "otpd_restriction", "otpd_schema",
	}

	resetCode = regexp.MustCompile(`\b[0-9A-Z]{4}(-[0-9A-Z]{4}){3}\b`)
)

const accountView = "account show steam/1401"

// gift may be given to each purse only once.
const gift = "object add Purse Gold=7 --once=outage"

// startManor starts the whole server of a release.
func startManor(u *upgrade) *manor {
	u.serveBy(u.data, u.old.program("manor"), append([]string{"--migrate=auto", keepLedger}, u.args...)...)
	u.daemon.says("the manor stands\n")
	return &manor{upgrade: u, tool: u.old}
}

func writeManor(u *upgrade) {
	t, m := u.t, startManor(u)

	// The second login is unlinked again, and both orders wait for the market to open.
	require.Equal(t, "anna 1 2 1", m.session(m.old, "signup", "link=1401", "link=1402", "unlink=1402"))
	require.Equal(t, "anna {} 90 80", m.session(m.old, "enter=1401", "settle=2", "order=rope", "order=lamp"))
	m.shown["token"] = strings.TrimPrefix(m.session(m.old, "enter=1401", "token"), "anna ")

	// Zone 1 is pruned, zone 2 has the house, and zone 3 is as it was generated.
	require.Equal(t, "anna 1 1", m.session(m.old, "enter=1401", "walk=1", "walk=3"))
	m.untilAsleep()
	require.Contains(t, m.otpd(m.old, "zones prune 3000 1"), "pruned 1 zone with 1 thing")

	require.Equal(t, "added to 1 object\n", m.otpd(m.old, gift))
	m.otpd(m.old, "account mute anna shouting --for=36500d")
	m.shown["code"] = resetCode.FindString(m.otpd(m.old, "account reset anna --for=7d"))
	require.NotEmpty(t, m.shown["code"])

	m.untilJobs(
		"auction/manor waiting", "curse/manor failed", "deliver/lamp waiting", "deliver/rope waiting",
		"rent/manor waiting", "welcome/manor done",
	)
	require.Regexp(t, `Gold: 90 -> 80 .*Market.Order, called by player anna`, m.otpd(m.old, "ledger --player=anna"))
	m.showViews(manorViews...)
	m.shown["export"] = m.otpd(m.old, "account export anna")
	m.daemon.end()
}

// storedManor prepares a stored manor for a test. A reset code lasts a week at most, and the receipt of a gift 30 days,
// so both are put off by a century.
func storedManor(u *upgrade) *manor {
	u.query(`UPDATE otpd_object SET class = replace(class, 'addition outage: 20', 'addition outage: 21')`)
	u.query(`UPDATE otpd_outcome SET decided = '2127-01-01T00:00:00.000Z' WHERE CAST(tx AS text) LIKE 'ffffffff-%'`)

	tokens := strings.Join(u.query(`SELECT CAST("Tokens" AS text) FROM "Account"`), "")
	end := timeInThisCentury.FindString(tokens)
	require.NotEmpty(u.t, end, tokens)

	putOff := strings.NewReplacer(end, "21"+end[2:]).Replace
	u.query(`UPDATE "Account" SET "Tokens" = '` + putOff(tokens) + `'`)
	u.shown[accountView] = putOff(u.shown[accountView])

	m := &manor{upgrade: u}
	m.stored = m.tables()
	return m
}

var timeInThisCentury = regexp.MustCompile(`20\d\d-\d\d-\d\dT\d\d:\d\d:\d\d`)

// keepLedger keeps a daemon from erasing the ledger of a stored world that has grown old.
const keepLedger = "--ledger-keep=36500d"

// serveWhole starts the game of a side with the daemon that it contains.
func (m *manor) serveWhole(s side) {
	m.serveBy(m.data, s.program("manor"), append([]string{"--migrate=manual", keepLedger}, m.args...)...)
	m.tool = s
	m.game = m.daemon
	m.game.says("the manor stands\n")
}

// serveApart starts the daemon of one side, and the game of another.
func (m *manor) serveApart(daemon, game side) {
	m.serve(daemon, m.data, append([]string{"--migrate=manual", keepLedger}, m.args...))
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
	m.requireViews(manorViews...)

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
	require.Equal(m.t, "anna", m.session(m.old, "resume="+m.shown["token"]))
	require.Equal(m.t, "anna", m.session(m.now, "signin=correct horse"))
	require.NotEqual(m.t, "anna", m.session(m.old, "enter=1402"), "this login was unlinked")

	shout := []string{"play", m.addr, m.pin, "enter=1401", "shout=hello"}
	require.Regexp(m.t, "you are muted until .*: shouting", refusal(m.t, m.old.program("manor"), shout))

	require.Equal(m.t, "{} anna", m.session(m.old, "reset="+m.shown["code"], "signin=battery staple"))
}

// session plays some steps with the client of a side, and returns their results with spaces in between.
func (m *manor) session(s side, steps ...string) string {
	m.t.Helper()
	out, err := run(".", s.program("manor"), append([]string{"play", m.addr, m.pin}, steps...)...)
	require.NoError(m.t, err)
	return strings.Join(strings.Fields(string(out)), " ")
}

func (m *manor) tables() map[string][]string {
	all := contents(m.t, addressOf(m.data, m.args))

	some := map[string][]string{}
	for _, table := range manorTables {
		require.NotEmpty(m.t, all[table], table)
		some[table] = all[table]
	}

	// Each daemon that commits adds itself to this entry.
	isRunList := func(row string) bool { return strings.Contains(row, "runs of commits: ") }
	some["otpd_object"] = slices.DeleteFunc(some["otpd_object"], isRunList)
	return some
}

// untilAsleep waits until only the estate is in memory.
func (m *manor) untilAsleep() { m.settled(1) }

// stateOfJob finds the state in "deliver/rope deliver/done/2027-01-01".
var stateOfJob = regexp.MustCompile(` \w+/([a-z]+).*`)

// untilJobs waits until the table has exactly these jobs, each with its key and state, in ascending order.
func (u *upgrade) untilJobs(want ...string) {
	u.t.Helper()
	u.daemon.until(strings.Join(want, ", "), func() bool {
		jobs := u.query(`SELECT "Key" || ' ' || "State" FROM "Job"`)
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
