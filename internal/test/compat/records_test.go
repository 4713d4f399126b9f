package compat

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/testpg"
)

// recordsScene is package manor with a note, a mute and bans.
var recordsScene = scene{name: "records", since: "0.6.0", setups: []setup{onSQLite, onPostgres}, write: writeRecords}

var recordViews = []string{"account record anna", "account list --banned", "account list --muted"}

// Players' records read the same after the upgrade, and bans hold: of an account, of its former login, and of the login
// of an account that was deleted.
func TestStoredRecordsAndBansHold(t *testing.T) { recordsScene.each(t, recordsGoOn) }

func TestStoredRecordsAreCopied(t *testing.T) {
	recordsScene.eachOf(t, recordsScene.since, []setup{onSQLite}, func(u *upgrade) {
		u.copyDatabase(testpg.URL(u.t))
		recordsGoOn(u)
	})
}

func writeRecords(u *upgrade) {
	m := startManor(u)
	m.session(m.old, "signup", "link=1401", "link=1402", "unlink=1402")
	m.otpd(m.old, "account note anna warned")
	m.otpd(m.old, "account mute anna shouting --for=36500d")
	m.otpd(m.old, "account ban anna botting --for=36500d")

	m.session(m.old, "enter=1403")
	m.otpd(m.old, "account ban steam/1403 fraud --for=forever")
	m.otpd(m.old, "account delete steam/1403 --yes")

	m.daemon.until("the last login", func() bool {
		m.showViews(recordViews...)
		return strings.Contains(m.shown[recordViews[0]], "last_login")
	})
	for _, word := range []string{"warned", "shouting", "botting", "fraud"} {
		require.Contains(m.t, fmt.Sprint(m.shown), word)
	}

	m.daemon.end()
}

func recordsGoOn(u *upgrade) {
	m := &manor{upgrade: u}
	m.serveWhole(m.now)
	m.requireViews(recordViews...)

	for login, reason := range map[string]string{"1401": "botting", "1402": "botting", "1403": "fraud"} {
		enter := []string{"play", m.addr, m.pin, "enter=" + login}
		require.Contains(m.t, refusal(m.t, m.old.program("manor"), enter), reason, login)
	}

	m.otpd(m.now, "account unban anna")
	require.Equal(m.t, "anna", m.session(m.old, "enter=1401"))
	require.Regexp(m.t, "(?s)unban.*botting.*warned", m.otpd(m.now, "account record anna"))
	m.daemon.end()
}
