package when

import (
	"cmp"
	"fmt"
	"math"
	"regexp"
	"strings"
	"time"
)

const day = 24 * time.Hour

// withDays matches a duration that begins with days: its sign, the days, and the rest.
var withDays = regexp.MustCompile(`^([-+]?)([0-9.]+)d([0-9.].*[a-z])?$`)

// Duration reads a duration, which may be negative.
func Duration(text string) (time.Duration, error) {
	parts := withDays.FindStringSubmatch(text)
	if parts == nil {
		return time.ParseDuration(text)
	}

	invalid := fmt.Errorf("time: invalid duration %q", text)
	asHours, err := time.ParseDuration(parts[2] + "h")
	if err != nil {
		return 0, invalid
	}
	rest, err := time.ParseDuration("0s" + parts[3])
	if err != nil || asHours > (math.MaxInt64-rest)/24 {
		return 0, invalid
	}

	if parts[1] == "-" {
		return -(24*asHours + rest), nil
	}
	return 24*asHours + rest, nil
}

// Format writes a duration as people do: 7d, 1d12h, 10m, 1m30s.
func Format(d time.Duration) string {
	days := ""
	if d/day != 0 {
		days = fmt.Sprintf("%dd", d/day)
		d = (d % day).Abs()
		if d == 0 {
			return days
		}
	}

	text := d.String()
	if strings.HasSuffix(text, "m0s") {
		text = strings.TrimSuffix(text, "0s")
	}
	if strings.HasSuffix(text, "h0m") {
		text = strings.TrimSuffix(text, "0m")
	}
	return days + text
}

// Past reads a time. A duration or a time of day is before now. A time without an offset is in the location of now.
func Past(text string, now time.Time) (time.Time, error) { return read(text, now, -1, "before") }

// Future is like Past, but a duration or a time of day is after now. A date may still be in the past.
func Future(text string, now time.Time) (time.Time, error) { return read(text, now, 1, "after") }

var dateLayouts = []string{
	time.RFC3339, "2006-01-02T15:04Z07:00", "2006-01-02T15:04:05", "2006-01-02T15:04", time.DateOnly,
}

// read reads a time. direction is -1 for the past and 1 for the future, and side says the same in a word.
func read(text string, now time.Time, direction int, side string) (time.Time, error) {
	if d, err := Duration(text); err == nil && d >= 0 {
		if t := now.Add(time.Duration(direction) * d); t.Year() <= lastYear {
			return t, nil
		}
	}

	if t, ok := readRecurring(text, now, direction); ok {
		return t, nil
	}

	for _, layout := range dateLayouts {
		t, err := time.Parse(layout, strings.Replace(text, " ", "T", 1))
		if err != nil || t.Year() < firstYear || t.Year() > lastYear {
			continue
		}

		if !strings.HasSuffix(layout, "Z07:00") {
			t = onClocks(t, now.Location())
		}
		return t, nil
	}
	return time.Time{}, fmt.Errorf(
		"%.60q is neither a time such as 2026-01-31T20:14:00Z, nor a duration %s now such as 90s", text, side)
}

// readRecurring reads a time of day, a weekday or both, and returns the nearest such time in a direction.
func readRecurring(text string, now time.Time, direction int) (t time.Time, ok bool) {
	name, rest, _ := strings.Cut(text, " ")
	weekday, weekly := readWeekday(name)
	if weekly {
		text = cmp.Or(rest, "00:00")
	}

	clock, err := time.Parse("15:04", text)
	if err != nil {
		clock, err = time.Parse(time.TimeOnly, text)
	}
	if err != nil {
		return time.Time{}, false
	}

	for days := 0; ; days += direction {
		t := onDay(now, days, clock)
		isTheDay := !weekly || (int(now.Weekday())+days-int(weekday))%7 == 0
		if isTheDay && t.Compare(now) != -direction {
			return t, true
		}
	}
}

// readWeekday reads an English name, or its first three letters.
func readWeekday(name string) (d time.Weekday, ok bool) {
	for d := range time.Weekday(7) {
		if strings.EqualFold(name, d.String()) || strings.EqualFold(name, d.String()[:3]) {
			return d, true
		}
	}
	return 0, false
}

// Times of these years can be stored as nanoseconds.
const (
	firstYear = 1970
	lastYear  = 2200
)

// onDay returns the time of day of clock, some days after now.
func onDay(now time.Time, days int, clock time.Time) time.Time {
	hour, minute, second := clock.Clock()
	wall := time.Date(now.Year(), now.Month(), now.Day()+days, hour, minute, second, clock.Nanosecond(), time.UTC)
	return onClocks(wall, now.Location())
}

// onClocks returns when the clocks of a zone show what wall shows in UTC. If they skip that time, the result is after
// their jump, as in browsers. time.Date may choose either side.
func onClocks(wall time.Time, zone *time.Location) time.Time {
	hour, minute, second := wall.Clock()
	t := time.Date(wall.Year(), wall.Month(), wall.Day(), hour, minute, second, wall.Nanosecond(), zone)

	_, offset := t.Zone()
	shown := t.UTC().Add(time.Duration(offset) * time.Second)
	return t.Add(max(0, wall.Sub(shown)))
}
