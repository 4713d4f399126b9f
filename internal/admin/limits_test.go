package admin

import (
	"log/slog"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/clientagent"
	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/sys/attempts"
)

func TestAThousandChangesCanWaitForTheDatabase(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s, log := newEmptyServer(t), new(strings.Builder)
		s.Log = slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelError}))
		require.NoError(t, s.Database.Close())
		made := 0
		for made <= backlogEntries && s.Background(t.Context()).Audit(Change{}, func(*Change) error { made++; return nil }) == nil {
			synctest.Wait()
		}
		require.Equal(t, backlogEntries, made)
		s.Close()
		require.Regexp(t, `entries of the audit log are lost.* entries=1000 `, log.String())
	})
}

func TestAChangeIsLoggedEvenIfItsValueIsNoJSON(t *testing.T) {
	t.Parallel()
	s := newEmptyServer(t)
	require.NoError(t, s.Background(t.Context()).Audit(Change{New: math.Inf(1)}, func(*Change) error { return nil }))
	all, _, err := s.Database.Audit(t.Context(), sqldb.AuditFilter{Limit: 1})
	require.NoError(t, err)
	require.Equal(t, `"json: unsupported value: +Inf"`, all[0].New)
}

func TestGuessesFromManyAddressesLockOthersOutOnlyForAWhile(t *testing.T) {
	t.Parallel()
	l, now := &newLogins().byAddress, time.Now()
	for i := range attempts.MaxKeys {
		l.Take(strconv.Itoa(i), now)
	}
	require.Equal(t, []bool{false, true}, []bool{l.Take("new", now) == 0, l.Take("0", now) == 0})
	require.Zero(t, l.Take("new", now.Add(2*time.Minute)))
}

func TestRatesOfASession(t *testing.T) {
	t.Parallel()
	var rates traffic
	session := clientagent.SessionInfo{ID: do.WellKnown(1), Since: time.Now()}
	for _, c := range []struct {
		why       string
		at        time.Duration
		bytes     uint64
		perSecond float64
	}{
		{"the first is of the whole session", 10 * time.Second, 1000, 100},
		{"the next is of the time since then", 12 * time.Second, 1100, 50},
		{"a second operator gets the same", 12500 * time.Millisecond, 9000, 50},
		{"the session was at another agent meanwhile", 20 * time.Second, 400, 20},
		{"nobody has asked for long", 40 * time.Second, 1200, 30},
	} {
		session.BytesIn, session.BytesOut = c.bytes, 2*c.bytes
		in, out := rates.rates(&session, session.Since.Add(c.at))
		require.Equal(t, []float64{c.perSecond, 2 * c.perSecond}, []float64{in, out}, c.why)
	}

	session.ID = do.WellKnown(2)
	rates.rates(&session, session.Since.Add(time.Minute))
	require.Equal(t, []do.ID{session.ID}, slices.Collect(maps.Keys(rates.samples)), "sessions that have ended are forgotten")
}
