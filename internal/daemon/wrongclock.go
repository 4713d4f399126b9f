package daemon

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/messagedirector/worldtime"
)

// What expires cannot be brought back, and a start cannot tell a clock that is a year ahead from a year of downtime.

const (
	// longDowntime is the time since the last run after which a start doubts its clock.
	longDowntime = 7 * 24 * time.Hour
	// agreeWithin is how far PostgreSQL's clock may differ, and still confirm the daemon's.
	agreeWithin = time.Hour
)

// compareClock returns an error if the time of a start needs a confirmation. found is the database's lineage.
func compareClock(cfg Config, found *sqldb.Lineage, now time.Time) error {
	last := lastRun(cfg.Data, found)
	agrees := !found.Now.IsZero() && now.Sub(found.Now).Abs() <= agreeWithin
	if last.IsZero() || agrees || now.Sub(last) <= longDowntime {
		return nil
	}

	other := ""
	if !found.Now.IsZero() {
		other = ", and PostgreSQL's clock says " + shownTime(found.Now)
	}
	return fmt.Errorf("the clock says %s, but the world last ran at %s%s: if the clock is wrong, correct it, "+
		"because all that is due by then would expire\nIf it is right, %s",
		shownTime(now), shownTime(last), other, cfg.advise("accept clock "+now.UTC().Format(time.DateOnly)))
}

// lastRun returns when the world has last run in production, or was restored. It is zero if that is not known.
func lastRun(data string, found *sqldb.Lineage) time.Time {
	var last int64
	inProduction := lastProduction(data).engine != "" || found.Settled() != 0 // a restore may bring no productionFile
	if record, ok := readClockFile(data); ok && inProduction {
		last = record.latest()
	}

	// An idle world commits nothing. So its last commit counts only where a server's clock can confirm a later date.
	if !found.Now.IsZero() {
		last = max(last, found.Commit)
	}

	if last == 0 {
		return time.Time{}
	}
	return time.Unix(0, max(last, found.Settled()))
}

// AcceptClock records that the clock is right, if it shows a date in some time zone. The caller has locked the
// directory.
func AcceptClock(data string, date, now time.Time) error {
	const westmost, eastmost = 12 * time.Hour, 14 * time.Hour
	if now.Before(date.Add(-eastmost)) || !now.Before(date.Add(24*time.Hour+westmost)) {
		return fmt.Errorf("the clock says %s, which is not %s: correct the clock", shownTime(now),
			date.Format(time.DateOnly))
	}

	return RecordClock(data, now)
}

// RecordClock makes a time that of the last run. The caller has locked the directory.
func RecordClock(data string, now time.Time) error {
	text, _ := json.Marshal(worldtime.Memo{Now: now.UnixNano()}) // a number
	return os.WriteFile(filepath.Join(data, clockFile), text, 0o600)
}
