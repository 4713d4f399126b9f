package calendar

import "time"

// wall is what the clocks of a time zone show, in seconds since they showed 1970-01-01 00:00. Unlike real days, each
// of its days has 24 hours.
type wall int64

const wallDay wall = 24 * 60 * 60

// wallAt returns what the clocks of a zone show at a time.
func wallAt(t time.Time, zone *time.Location) wall {
	_, offset := t.In(zone).Zone()
	return wall(t.Unix()) + wall(offset)
}

// midnight returns the start of the day.
func (w wall) midnight() wall { return w - (w%wallDay+wallDay)%wallDay }

// date returns a time whose date and weekday are those of w.
func (w wall) date() time.Time { return time.Unix(int64(w), 0).UTC() }

// reached returns the first time at which the clocks of a zone show w, or have jumped past it. So a later w is never
// reached earlier. time.Date makes no such promise for a time that is skipped or repeated.
func (w wall) reached(zone *time.Location) time.Time {
	// No zone has ever moved its clocks by more than a day, so they show less than w at the start.
	_, offset := w.date().In(zone).Zone()
	from := time.Unix(int64(w-2*wallDay)-int64(offset), 0).In(zone)

	for {
		ahead := max(0, w-wallAt(from, zone))
		at := from.Add(time.Duration(ahead) * time.Second)
		_, change := from.ZoneBounds()
		if change.IsZero() || at.Before(change) {
			return at
		}
		from = change
	}
}
