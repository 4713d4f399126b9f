package daemon

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/otpd/otpd/internal/sys/sleep"
	"github.com/otpd/otpd/messagedirector/worldtime"
)

const (
	// clockFile has a clockRecord. Without it, a start trusts the wall clock.
	clockFile = "clock"

	clockLookEvery = 250 * time.Millisecond
	// clockSaveEvery is well below worldtime.Patience, so that the memo still counts after a crash.
	clockSaveEvery = time.Minute
)

// now returns the world's time, or the machine's if there is no world yet.
func (d *Daemon) now() time.Time {
	if d.director == nil {
		return time.Now()
	}
	return d.director.Now()
}

type clockRecord struct {
	worldtime.Memo
	// Reached is the time of an earlier run, if the clock of the last one was behind that.
	Reached int64 `json:"reached,omitempty"`
}

func (r clockRecord) latest() int64 { return max(r.Now, r.Reached) }

// readClockFile reports false if the file is missing or damaged.
func readClockFile(data string) (r clockRecord, ok bool) {
	text, err := os.ReadFile(filepath.Join(data, clockFile))
	if err != nil || json.Unmarshal(text, &r) != nil {
		return clockRecord{}, false
	}
	return r, true
}

// resumeClock keeps a restart from following a jump that the last run was waiting out.
func (d *Daemon) resumeClock() {
	record, ok := readClockFile(d.cfg.Data)
	if !ok {
		return
	}
	d.reached = record.latest()

	if behind := d.director.ResumeClock(record.Memo); behind > 0 {
		d.log.Warn("the clock is behind the time of the last run: if it is wrong, correct it now",
			"by", behind.Round(time.Second))
	}
	if ahead := d.director.Clock().Ahead; ahead > 0 {
		d.log.Warn("the clock has jumped away from the world's time before this start: if it is wrong, correct it now",
			"ahead", ahead.Round(time.Second), "patience", worldtime.Patience)
	}
}

// guardClock lets a developer's world go on when the laptop wakes. A dev mode that nobody has asked for may do that
// only with its own data.
func (d *Daemon) guardClock() {
	if d.cfg.Dev && (!d.game.ImpliedDev || d.guard == scratchData) {
		d.director.FollowClockAtOnce()
	}
}

// watchClock notices jumps even in an idle daemon, and keeps clockFile up to date.
func (d *Daemon) watchClock(ctx context.Context) error {
	defer d.saveClock()

	for saved := d.saveClock(); sleep.For(ctx, clockLookEvery); {
		memo := d.director.Clock().Memo
		if (memo.Ahead-saved.Ahead).Abs() >= worldtime.MinJump || time.Duration(memo.Now-saved.Now) >= clockSaveEvery {
			saved = d.saveClock()
		}
	}
	return nil
}

func (d *Daemon) saveClock() worldtime.Memo {
	memo := d.director.Clock().Memo
	record := clockRecord{Memo: memo}
	if d.reached > memo.Now {
		record.Reached = d.reached
	}
	text, _ := json.Marshal(record) // only numbers

	// A full disk has louder symptoms, so a failure is only worth a line if a restart would do harm.
	if err := d.writeFile(clockFile, string(text)); err != nil && memo.Ahead > 0 {
		d.log.Warn("cannot record the clock's jump, so a restart would follow it at once", "err", err)
	}
	return memo
}

func (d *Daemon) collectClock(ch chan<- prometheus.Metric) {
	state := d.director.Clock()

	jumps := describe("clock_jumps_total", "Jumps of this machine's clock by 0.5 s or more, in either direction.", nil)
	ch <- prometheus.MustNewConstMetric(jumps, prometheus.CounterValue, float64(state.Jumps))

	ahead := describe("clock_ahead_seconds",
		"How far this machine's clock is ahead of the world's time; negative if it is behind, and 0 within 2 s.", nil)
	ch <- prometheus.MustNewConstMetric(ahead, prometheus.GaugeValue, state.Ahead.Seconds())
}
