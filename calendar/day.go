package calendar

import "time"

// Day is a player's day, for daily quests and streaks. Keep it in a db field. The zero Day is that of a new player.
//
//	Day calendar.Day `do:"required,db,ownrecv"`
type Day struct {
	// Number is the date, in days since 1970-01-01. It never goes back.
	Number int32
	// Streak is how many days in a row have begun, including this one.
	Streak int32
	// Ends is the earliest time at which the next day can begin.
	Ends time.Time
	// StreakEnds is the time before which the next day continues the streak.
	StreakEnds time.Time
}

// The offsets of the time zones on earth, in seconds.
const (
	westernmost = -12 * 60 * 60
	easternmost = 14 * 60 * 60
)

// Turn begins a new day if the player's last one is over, and reports whether it has. Call it whenever the day
// matters. It panics if now is zero or zone is nil.
//
// A day is over when its midnight has passed in every zone that the player has had during it, and in the present one.
// So a change of zone never ends a day, and no date comes twice. A zone with an offset that no place has counts as UTC.
//
// The streak goes on unless the player has missed a whole date, in the earlier zones as well as in the present one. So
// it survives a flight across the date line.
func (d *Day) Turn(now time.Time, zone *time.Location) bool {
	checkTime(now)
	checkZone(zone)
	if _, offset := now.In(zone).Zone(); offset < westernmost || offset > easternmost {
		zone = time.UTC
	}

	// Unlike the date on the wall, today stays if the clocks are set back across midnight.
	midnights := Schedule{period: daily, zone: zone}
	today := midnights.pending(now) - wallDay
	if d.Number != 0 {
		d.extendTo(wall(d.Number)*wallDay, midnights)
	}

	begins := !now.Before(d.Ends)
	if begins {
		if !now.Before(d.StreakEnds) {
			d.Streak = 0
		}
		d.Streak++
		d.Number = int32(today / wallDay)
		d.extendTo(today, midnights)
	}

	// After a flight to the east, this visit counts for its date, although that day cannot begin yet.
	d.StreakEnds = later(d.StreakEnds, midnights.Next(midnights.Next(now)))
	return begins
}

// extendTo lets the day last until a date is over in a zone, and the streak for one more date.
func (d *Day) extendTo(date wall, midnights Schedule) {
	end := (date + wallDay).reached(midnights.zone)
	d.Ends = later(d.Ends, end)
	d.StreakEnds = later(d.StreakEnds, midnights.Next(end))
}

func later(stored, t time.Time) time.Time {
	if t.After(stored) {
		return t.UTC()
	}
	return stored
}
