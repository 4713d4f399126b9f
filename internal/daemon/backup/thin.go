package backup

import (
	"slices"
	"time"
)

const (
	day  = 24 * time.Hour
	week = 7 * day // Time.Truncate lets it begin on Monday, in UTC
)

// Surplus returns the regular backups that have to go so that at most keep are left. The backups are sorted with the
// newest first, and made returns the time of one.
//
// About a third of those that stay are the latest. A third are the first backups of the days before these, and a third
// the first of the weeks before those. The first backup of a period is known as soon as it is made, so the choice needs
// no record. Periods without a backup do not count, so a long downtime costs none.
func Surplus[T any](backups []T, keep int, made func(T) time.Time) (surplus []T) {
	isFirstOf := func(period time.Duration, i int) bool {
		return i == len(backups)-1 || made(backups[i+1]).Before(made(backups[i]).Truncate(period))
	}

	days, weeks := keep/3, (keep+1)/3
	latest := keep - days - weeks
	for i, b := range backups {
		switch {
		case latest > 0:
			latest--
		case days > 0 && isFirstOf(day, i):
			days--
		case days == 0 && weeks > 0 && isFirstOf(week, i):
			weeks--
		default:
			surplus = append(surplus, b)
		}
	}

	// The places for which the world is too young go to the latest backups.
	return surplus[min(days+weeks, len(surplus)):]
}

// inOrderOfRemoval returns all regular backups but the newest, in the order in which a falling limit removes them.
func inOrderOfRemoval(regular []Entry) (order []Entry) {
	for left := slices.Clone(regular); len(left) > 1; {
		next := Surplus(left, len(left)-1, Entry.made)[0]
		order = append(order, next)
		left = slices.DeleteFunc(left, func(e Entry) bool { return e.Path == next.Path })
	}
	return order
}

func (e Entry) made() time.Time { return e.Time }
