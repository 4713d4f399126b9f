package daemon

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"time"
	"unicode"

	"github.com/otpd/otpd/internal/sys/sleep"
	"github.com/otpd/otpd/internal/sys/throttle"
)

const (
	healthLookEvery = 500 * time.Millisecond

	// expiryNotice is how long before its end a certificate is reported, if that is in the last sixth of its life.
	// Tools renew well before both.
	expiryNotice = 14 * 24 * time.Hour
)

// logHealth tells the log what only those would learn who ask /readyz.
func (d *Daemon) logHealth(ctx context.Context) error {
	h := healthLog{log: d.log}
	for sleep.For(ctx, healthLookEvery) {
		if d.cfg.trusted() && !d.cfg.issues() { // the daemon replaces its own certificates in time
			h.certificate(d.cert.Load(), d.realNow())
		}
		h.readiness(d.Ready())
	}
	return nil
}

// healthLog remembers what has been logged.
type healthLog struct {
	log     *slog.Logger
	reason  string // the gist of why the daemon is not ready; empty: it is
	expires throttle.Limiter
}

// readiness takes the result of Ready, and logs changes.
func (h *healthLog) readiness(why error) {
	reason := gist(why)
	if reason == h.reason {
		return
	}
	h.reason = reason

	switch {
	case why == nil:
		h.log.Info("the daemon has become ready")
	case errors.Is(why, errDraining), errors.Is(why, errNoSchema), errors.Is(why, errLoading):
		h.log.Info("the daemon is not ready", "reason", why) // a part of each start or stop
	case errors.Is(why, errFileGone):
		h.log.Error("the daemon is not ready", "reason", why)
	default:
		h.log.Warn("the daemon is not ready", "reason", why)
	}
}

// gist returns a reason up to its first number, since counts and durations change while the cause stays.
func gist(why error) string {
	if why == nil {
		return ""
	}

	text := why.Error()
	if i := strings.IndexFunc(text, unicode.IsDigit); i > 0 {
		return text[:i]
	}
	return text
}

// certificate warns each day of a certificate that is about to expire, and each hour of one that has.
func (h *healthLog) certificate(c *certified, now time.Time) {
	until := c.until.UTC().Format(time.DateTime)
	if err := c.expired(now); err != nil {
		if h.expires.AllowAbout("expired "+until, now, time.Hour) {
			h.log.Error(certificateExpired, "err", err)
		}
		return
	}

	left := c.until.Sub(now)
	if left < min(expiryNotice, c.until.Sub(c.from)/6) && h.expires.AllowAbout(until, now, 24*time.Hour) {
		h.log.Warn("the certificate is about to expire: renew it", "until", until, "left", left.Round(time.Second))
	}
}
