// Package calendar has what depends on the date: schedules, events that come back, and a player's day.
//
// It stores nothing and reads no clock. You pass the time, which in a game is repo.Now():
//
//	var (
//		berlin  = calendar.MustZone("Europe/Berlin")
//		payday  = calendar.Weekly(time.Monday, "00:00", berlin)
//		weekend = calendar.Between(calendar.Weekly(time.Friday, "18:00", berlin), payday)
//	)
//
//	err := town.Payout.Set(payday.Next(due))
//	span, on := weekend.At(repo.Now())
//
// Schedules are constants of a game, so a mistake in one panics, as with regexp.MustCompile. Nothing that a player
// says can make [PlayerZone] or [Day.Turn] panic.
//
// See https://github.com/otpd/otpd/blob/main/docs/games/calendar.md.
package calendar
