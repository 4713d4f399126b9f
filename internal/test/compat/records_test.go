package compat

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/testpg"
)

// Players' records read the same after the upgrade, and bans hold: of an account, of its former login, and of the login
// of an account that was deleted.
func TestRecordsAndBansOfAReleaseHold(t *testing.T) {
	eachWithMessages(t, func(t *testing.T, r *release) {
		onEachDatabase(t, func(t *testing.T, args ...string) {
			m, shown := writeRecords(t, r, args)
			m.recordsGoOn(shown)
		})

		t.Run("copied", func(t *testing.T) {
			t.Parallel()
			m, shown := writeRecords(t, r, nil)
			m.copyDatabase(testpg.URL(t))
			m.recordsGoOn(shown)
		})
	})
}

func writeRecords(t *testing.T, r *release, args []string) (m *manor, shown string) {
	m = startManor(t, r, args)
	m.session(m.old, "signup", "link=1401", "link=1402", "unlink=1402")
	m.otpd(m.old, "account note anna warned")
	m.otpd(m.old, "account mute anna shouting --for=7d")
	m.otpd(m.old, "account ban anna botting --for=7d")

	m.session(m.old, "enter=1403")
	m.otpd(m.old, "account ban steam/1403 fraud --for=forever")
	m.otpd(m.old, "account delete steam/1403 --yes")

	m.daemon.until("the last login", func() bool { return strings.Contains(m.records(), "last_login") })
	shown = m.records()
	for _, word := range []string{"warned", "shouting", "botting", "fraud"} {
		require.Contains(t, shown, word)
	}

	m.daemon.end()
	return m, shown
}

func (m *manor) records() string {
	return m.otpd(m.old, "account record anna --json") + m.otpd(m.old, "account list --banned") +
		m.otpd(m.old, "account list --muted")
}

func (m *manor) recordsGoOn(shown string) {
	m.serveWhole(m.now)
	require.Equal(m.t, shown, m.records())

	for login, reason := range map[string]string{"1401": "botting", "1402": "botting", "1403": "fraud"} {
		enter := []string{"play", m.addr, m.pin, "enter=" + login}
		require.Contains(m.t, refusal(m.t, m.old.program("manor"), enter), reason, login)
	}

	m.otpd(m.now, "account unban anna")
	require.Equal(m.t, "anna", m.session(m.old, "enter=1401"))
	require.Regexp(m.t, "(?s)unban.*botting.*warned", m.otpd(m.now, "account record anna"))
	m.daemon.end()
}
