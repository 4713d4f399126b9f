package accounts

import (
	"sync/atomic"

	"github.com/otpd/otpd/ai"
)

// counts are the service's counters, which Metrics reads on other goroutines.
type counts struct {
	registered, admitted, resumed, denied, refusedNew, limitedName, limitedAddress, activated atomic.Uint64
}

// Metrics are the numbers of this process: see ai.MetricsHandler.
func (u *AuthUD) Metrics() []ai.Metric {
	c, h := &u.counts, u.hashing.stats()
	count := func(name, help string, v uint64, labels ...string) ai.Metric {
		return ai.Metric{Name: "otpd_auth_" + name + "_total", Help: help, Counter: true, Labels: labels, Value: float64(v)}
	}
	gauge := func(name, help string, v float64) ai.Metric {
		return ai.Metric{Name: "otpd_auth_" + name, Help: help, Value: v}
	}
	refused := "Refused attempts, by cause."
	return []ai.Metric{
		count("accounts_made", "Accounts created.", c.registered.Load()),
		count("sessions", "Successful logins.", c.admitted.Load()),
		count("resumes", "Successful logins by token.", c.resumed.Load()),
		count("objects", "Objects of accounts that were activated at login.", c.activated.Load()),
		count("refused", refused, c.denied.Load(), "cause", "denied"),
		count("refused", refused, c.refusedNew.Load(), "cause", "elsewhere"),
		count("refused", refused, c.limitedName.Load(), "cause", "name_rate"),
		count("refused", refused, c.limitedAddress.Load(), "cause", "address_rate"),
		count("refused", refused, h.refused, "cause", "overload"),
		count("hashes", "Password hashing requests served.", h.served),
		gauge("hashes_running", "Password hashes running now.", float64(h.running)),
		gauge("hashes_waiting", "Logins waiting in the queue for password hashing.", float64(h.waiting)),
		gauge("hash_seconds", "Moving average of the time that a hashing request takes.", float64(h.meanMicroseconds)/1e6),
		gauge("hash_memory_peak_bytes", "Peak memory used by concurrent password hashes.", float64(h.peak)*1024),
	}
}
