package daemon

import (
	"cmp"
	"fmt"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	adminapi "github.com/otpd/otpd/internal/admin"
	"github.com/otpd/otpd/internal/admin/watch"
)

// history returns how long changes are kept.
func (c *Config) history() (time.Duration, error) {
	if c.History == "" && c.Dev {
		return 10 * time.Minute, nil
	}
	keep, err := time.ParseDuration(cmp.Or(c.History, "0"))
	if err != nil || keep < 0 {
		return 0, fmt.Errorf("%q is not a duration such as 10m, or 0", c.History)
	}
	return keep, nil
}

// checkWatching checks the settings of history and sums.
func (c *Config) checkWatching() (key string, err error) {
	if _, err := c.history(); err != nil {
		return "history", err
	}
	if _, err := watch.ParseSums(c.Sums); err != nil {
		return "sums", err
	}
	switch {
	case c.HistoryMiB < 0 || c.HistoryMiB > maxMiB:
		return "history_mib", fmt.Errorf("%d is not between 1 and %d", c.HistoryMiB, maxMiB)
	case c.SumsEvery < 0:
		return "sums_every", fmt.Errorf("%v is negative", c.SumsEvery)
	}
	return "", nil
}

func (d *Daemon) watching() adminapi.Watching {
	keep, _ := d.cfg.history() // both were validated
	sums, _ := watch.ParseSums(d.cfg.Sums)
	return adminapi.Watching{
		History: keep, HistoryBytes: cmp.Or(d.cfg.HistoryMiB, 64) << 20, Sums: sums, SumsEvery: cmp.Or(d.cfg.SumsEvery, 10*time.Second),
		CountsSums: func() bool { return d.hosting.databaseServer() != nil },
	}
}

// collectSums exports the sums that this daemon counts.
func (d *Daemon) collectSums(count func(name, help string, v uint64, labels prometheus.Labels), gauge func(name, help string, v float64, labels prometheus.Labels)) {
	server := d.api.Load()
	if server == nil {
		return
	}
	for _, s := range server.Sums() {
		sum := prometheus.Labels{"sum": s.Sum.Name}
		count("sum_jumps_total", "Times that a sum changed by more than its alarm between two counts.", s.Jumps, sum)
		count("sum_errors_total", "Counts of a sum that failed.", s.Errors, sum)
		if n := len(s.Points); n > 0 && s.Counting {
			gauge("sum", "Last count of a total in the setting sums. Only the daemon with the database role has it.", s.Points[n-1].Value, sum)
		}
	}
}
