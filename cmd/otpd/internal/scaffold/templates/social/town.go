package main

import (
	"context"
	"errors"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/calendar"
	"github.com/otpd/otpd/do"
)

var (
	townID = do.WellKnown(3)

	berlin  = calendar.MustZone("Europe/Berlin")
	monday  = calendar.Weekly(time.Monday, "00:00", berlin)
	weekend = calendar.Between(calendar.Weekly(time.Friday, "18:00", berlin), monday)
)

// Town has what depends on the date. Only its alarms are stored.
type Town struct {
	do.Object
	Party       bool `do:"required,broadcast"`
	SwitchParty do.Alarm
	EndWeek     do.Alarm
	PayWeek     do.Message[string]
}

// TownAI throws the parties, and pays the prizes.
type TownAI struct {
	Town
	repo *ai.Repository
}

// Bonfire burns in the first district during a party.
type Bonfire struct{ do.Object }

func openTown(ctx context.Context, repo *ai.Repository) error {
	town := ai.Find[TownAI](repo, townID)
	if town == nil {
		town = &TownAI{repo: repo}
		if err := repo.CreateWait(ctx, town, ai.Place{ID: townID}); err != nil {
			return err
		}
	}
	return errors.Join(town.OnSwitchParty(), town.EndWeek.SetIfUnset(monday.Next(repo.Now())))
}

// OnSwitchParty makes the town agree with the calendar, however late it runs.
func (t *TownAI) OnSwitchParty() (err error) {
	now := t.repo.Now()
	_, t.Party = weekend.At(now)

	switch fires := ai.FindAll[Bonfire](t.repo); {
	case t.Party && len(fires) == 0:
		err = t.repo.Create(&Bonfire{}, square(districts[0]))
	case !t.Party && len(fires) > 0:
		err = fires[0].Delete()
	}
	return errors.Join(err, t.SwitchParty.Set(weekend.Next(now)))
}
