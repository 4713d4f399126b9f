package commands

import (
	"time"

	"github.com/otpd/otpd/internal/operator/when"
)

// moment prepares a past time for the admin API, which does not know the operator's time zone.
func moment(text string, now time.Time) string { return withOffset(when.Past, text, now) }

// endMoment is like moment, for a time in the future.
func endMoment(text string, now time.Time) string { return withOffset(when.Future, text, now) }

// withOffset turns a date or a time of day into RFC 3339. The daemon measures a duration by its own clock, and refuses
// what is no time at all.
func withOffset(read func(string, time.Time) (time.Time, error), text string, now time.Time) string {
	if _, err := when.Duration(text); err == nil {
		return text
	}

	t, err := read(text, now)
	if err != nil {
		return text
	}
	return t.Format(time.RFC3339Nano)
}
