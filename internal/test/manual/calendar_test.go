package manual

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/calendar"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/otpdtest"
)

// calendar.md

var (
	berlin = calendar.MustZone("Europe/Berlin")
	payday = calendar.Weekly(time.Monday, "00:00", berlin)
)

var weekend = calendar.Between(
	calendar.Weekly(time.Friday, "18:00", berlin),
	calendar.Weekly(time.Monday, "00:00", berlin),
)

type Harbour struct {
	do.Object `do:"persistent"`

	Payout     do.Alarm
	LastPayout time.Time `do:"required,db"`

	Party       bool `do:"required,broadcast"`
	SwitchParty do.Alarm

	Paid []string `do:"required,db"`
}

type HarbourAI struct {
	Harbour
	repo *ai.Repository
}

// Fishery is Harbour without a plan to change its schedule.
type Fishery struct {
	do.Object
	Payout do.Alarm
}

type FisheryAI struct {
	Fishery
	paid *[]string
}

func (f *FisheryAI) payWinners(week time.Time) error {
	*f.paid = append(*f.paid, week.Format(time.DateOnly))
	return nil
}

// OnPayout pays for the week that has ended at due.
func (f *FisheryAI) OnPayout(due time.Time) error {
	week := payday.Last(due.Add(-time.Second))
	if err := f.payWinners(week); err != nil {
		return err
	}
	return f.Payout.Set(payday.Next(due))
}

func (h *HarbourAI) payWinners(due time.Time) error {
	h.Paid = append(h.Paid, due.In(berlin).Format("Mon 2 15:04"))
	return nil
}

const halfAWeek = 84 * time.Hour

func (h *HarbourAI) OnPayout(due time.Time) error {
	h.LastPayout = due
	return errors.Join(h.payWinners(due), h.planPayout())
}

// planPayout is also called by Restore.
func (h *HarbourAI) planPayout() error {
	if h.LastPayout.IsZero() {
		return h.Payout.SetIfUnset(payday.Next(h.repo.Now()))
	}
	return h.Payout.Set(payday.Next(h.LastPayout.Add(halfAWeek)))
}

// OnSwitchParty is also called by Restore.
func (h *HarbourAI) OnSwitchParty() error {
	now := h.repo.Now()
	_, h.Party = weekend.At(now)
	return h.SwitchParty.Set(weekend.Next(now))
}

type Sailor struct {
	do.Object
	Day     calendar.Day          `do:"required,db,ownrecv"`
	Coins   int32                 `do:"required,db,ownrecv"`
	CheckIn do.Call[string, bool] `do:"ownsend,rate=1,max=64"`
}

type SailorAI struct {
	Sailor
	repo *ai.Repository
}

// OnCheckIn pays a daily reward, which grows for a week.
func (s *SailorAI) OnCheckIn(zone string) (bool, error) {
	if !s.Day.Turn(s.repo.Now(), calendar.PlayerZone(zone)) {
		return false, nil
	}
	s.Coins += 10 * min(s.Day.Streak, 7)
	return true, nil
}

// coast is a world that starts on Wednesday, 1 January 2200, and whose game can be down.
type coast struct {
	*otpdtest.World
	t    *testing.T
	repo *ai.Repository
	paid []string // by the fishery
}

var harbourID, fisheryID = do.WellKnown(31), do.WellKnown(32)

func newCoast(t *testing.T) *coast {
	w := &coast{World: otpdtest.New(t, nil, otpdtest.FailOnAdviceOf("0.8.0")), t: t}
	w.start()
	return w
}

func (w *coast) start() {
	classes := do.NewRegistry()
	require.NoError(w.t, errors.Join(
		classes.Behave(func() *HarbourAI { return &HarbourAI{repo: w.repo} }),
		classes.Behave(func() *FisheryAI { return &FisheryAI{paid: &w.paid} }),
		classes.Behave(func() *SailorAI { return &SailorAI{repo: w.repo} }),
	))

	var err error
	w.repo, err = ai.Connect(w.Context("game"), ai.Config{
		Registry: classes, Name: "game", Role: "game", RestoreAtStart: true, Restore: w.restore,
	})
	require.NoError(w.t, err)
	w.Advance(10 * time.Second)
}

func (w *coast) restore(ctx context.Context, repo *ai.Repository) error {
	var err error
	if ai.Find[Harbour](repo, harbourID) == nil {
		err = repo.CreateWait(ctx, &HarbourAI{repo: repo}, ai.Place{ID: harbourID})
	}
	if err == nil && ai.Find[Fishery](repo, fisheryID) == nil {
		err = repo.CreateWait(ctx, &FisheryAI{paid: &w.paid}, ai.Place{ID: fisheryID})
	}
	if err != nil {
		return err
	}

	harbour, fishery := ai.Find[HarbourAI](repo, harbourID), ai.Find[FisheryAI](repo, fisheryID)
	if err := errors.Join(harbour.planPayout(), harbour.OnSwitchParty()); err != nil {
		return err
	}

	return fishery.Payout.SetIfUnset(payday.Next(repo.Now()))
}

func (w *coast) harbour() *HarbourAI { return ai.Find[HarbourAI](w.repo, harbourID) }

// skipTo goes to an hour of a day of January in Berlin.
func (w *coast) skipTo(day, hour int) {
	w.Skip(time.Date(2200, time.January, day, hour, 0, 0, 0, berlin).Sub(w.Now()))
	w.Advance(5 * time.Second)
}

func (w *coast) downUntil(day, hour int) {
	w.Kill("game")
	w.skipTo(day, hour)
	w.start()
}

func TestDowntimeLosesNoPayoutAndMovesNoParty(t *testing.T) {
	w := newCoast(t)
	require.False(t, w.harbour().Party)
	w.skipTo(3, 18)
	require.True(t, w.harbour().Party)

	w.downUntil(20, 9)
	require.False(t, w.harbour().Party)
	require.Equal(t, []string{"2199-12-30", "2200-01-06", "2200-01-13"}, w.paid)

	w.downUntil(25, 12)
	require.True(t, w.harbour().Party)
	w.skipTo(27, 0)
	require.False(t, w.harbour().Party)
	require.Equal(t, []string{"Mon 6 00:00", "Mon 13 00:00", "Mon 20 00:00", "Mon 27 00:00"}, w.harbour().Paid)
}

func TestNewScheduleNeitherDropsNorRepeatsAWeek(t *testing.T) {
	defer func(before calendar.Schedule) { payday = before }(payday)
	w := newCoast(t)
	w.skipTo(6, 1)

	payday = calendar.Weekly(time.Monday, "06:00", berlin)
	w.downUntil(6, 3)
	w.skipTo(13, 7)

	payday = calendar.Weekly(time.Monday, "00:00", berlin)
	w.downUntil(20, 3)

	payday = calendar.Weekly(time.Friday, "12:00", berlin)
	w.downUntil(31, 13)
	want := []string{"Mon 6 00:00", "Mon 13 06:00", "Mon 20 00:00", "Fri 24 12:00", "Fri 31 12:00"}
	require.Equal(t, want, w.harbour().Paid)
}

func TestSailorIsPaidOnceADay(t *testing.T) {
	w := newCoast(t)
	var id do.ID
	w.Do(w.repo, func(ctx context.Context) (err error) {
		id, err = w.repo.CreateStored(ctx, &SailorAI{}, ai.Place{})
		return err
	})

	var coins int32
	for day, want := range []int32{10, 20, 30, 0, 10} {
		w.skipTo(2+day, 12)
		if want == 0 {
			continue
		}

		w.Do(w.repo, func(ctx context.Context) error {
			_, err := w.repo.Activate(ctx, id, ai.Place{At: do.Location{Parent: harbourID, Zone: 1}})
			return err
		})
		sailor := ai.Find[SailorAI](w.repo, id)
		for i, zone := range []string{"Europe/Berlin", "Pacific/Kiritimati", "Local", "../etc", ""} {
			paid, err := otpdtest.Call(w.repo, &sailor.CheckIn, zone)
			require.NoError(t, err)
			require.Equal(t, i == 0, paid, zone)
		}

		coins += want
		require.Equal(t, coins, sailor.Coins)
		w.Do(w.repo, func(ctx context.Context) error { return w.repo.Unload(ctx, id) })
	}
}
