// Package when reads the durations and times that operators write, so that commands, the admin API and settings all
// take the same forms.
//
// A duration is one of [time.ParseDuration], which may begin with days of 24 hours: 90s, 1h30m, 7d, 1d12h.
//
// A time is one of these:
//
//	90s, 7d                    so long before now, or after now
//	20:14, 20:14:05            the last such time of day, or the next
//	Sat, Saturday 18:00        the last such time of the week, or the next
//	2026-12-25                 the beginning of that day
//	2026-12-25 20:14           also with seconds, or with a T for the space
//	2026-12-25T20:14:00+01:00  RFC 3339
package when
