package main

import (
	"context"
	"errors"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/ai/boards"
	"github.com/otpd/otpd/calendar"
	"github.com/otpd/otpd/do"
)

const (
	dailyCoins = 10 // as in page/daily.js, like the next three
	winners    = 3
	prize      = 50 // coins
	castEvery  = 5 * time.Second
)

// OnCheckIn pays a daily reward, which grows for a week. The client names its time zone.
func (a *AvatarAI) OnCheckIn(zone string) (none, error) {
	if !a.Day.Turn(a.game.repo.Now(), calendar.PlayerZone(zone)) {
		return none{}, errors.New("come back tomorrow")
	}

	a.CheckIns++
	a.Coins += dailyCoins * min(a.Day.Streak, 7)
	return none{}, nil
}

// week returns the name of the leaderboard for the week that t is in.
func week(t time.Time) string { return "fish/" + monday.Last(t).Format(time.DateOnly) }

// OnFish catches a fish for this week's contest, or two during a party.
func (a *AvatarAI) OnFish(none) (none, error) {
	now := a.game.repo.Now()
	if now.Before(a.LastCatch.Add(castEvery)) {
		return none{}, errors.New("nothing bites yet")
	}

	catch := boards.Score{Points: 1, Name: a.Name}
	if _, party := weekend.At(now); party {
		catch.Points = 2
	}
	a.LastCatch = now
	return none{}, boards.Named(a.game.repo, week(now)).Add(a.ID(), catch)
}

// Angler is a line of the contest's leaderboard.
type Angler struct {
	Name string
	Fish int32
}

// OnAnglers returns the leaders of this week's contest.
func (a *AvatarAI) OnAnglers(ctx context.Context, _ none) (anglers []Angler, err error) {
	top, err := boards.Named(a.game.repo, week(a.game.repo.Now())).Top(ctx, "", 5)
	for _, entry := range top.Entries {
		anglers = append(anglers, Angler{entry.Name, int32(entry.Points)})
	}
	return anglers, err
}

// OnEndWeek closes the contest that has ended at due. After a downtime it runs once for each week.
func (t *TownAI) OnEndWeek(due time.Time) error {
	name := week(due.Add(-time.Second))
	return errors.Join(boards.Named(t.repo, name).Close(), t.PayWeek.Send(name), t.EndWeek.Set(monday.Next(due)))
}

// OnPayWeek sends the prizes of a closed contest.
func (t *TownAI) OnPayWeek(ctx context.Context, name string) error {
	top, err := boards.Named(t.repo, name).Top(ctx, "", winners)
	for _, entry := range top.Entries {
		err = errors.Join(err, ai.To[Avatar](t.repo, entry.ID).Award.Send(name))
	}
	return err
}

// OnAward pays a prize, whether the winner is online or not.
func (a *AvatarAI) OnAward(week string) {
	a.Trophies = append(a.Trophies, week)
	a.Coins += prize
}

// OnPayWeekGone never runs, since the town has a well-known id.
func (*TownAI) OnPayWeekGone(string, do.ID) {}

// OnAwardGone lets the prize of a deleted player lapse.
func (*AvatarAI) OnAwardGone(string, do.ID) {}
