package economy

import (
	"context"
	"errors"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
)

// Lottery is a root that draws a winner at regular times. It is only in memory, so a crash loses it.
type Lottery struct {
	do.Object
	Draw do.Alarm
}

// LotteryAI is the Lottery in an AI process.
type LotteryAI struct {
	Lottery
	*Game
}

// Ticket is a row that takes part in all draws until it wins.
type Ticket struct {
	do.Object
	Holder do.ID `do:"required,db"`
}

const drawPeriod = 10 * time.Minute

// RestoreLottery is part of a game's Restore, so it runs at every start.
func RestoreLottery(ctx context.Context, repo *ai.Repository) error {
	if ai.Find[Lottery](repo, LotteryID) == nil {
		if err := repo.CreateWait(ctx, &LotteryAI{}, ai.Place{ID: LotteryID}); err != nil {
			return err
		}
	}
	return ai.To[Lottery](repo, LotteryID).Draw.SetIfUnset(repo.Now().Add(drawPeriod))
}

// OnDraw pays a winner, and sets the alarm again.
func (l *LotteryAI) OnDraw(ctx context.Context) error {
	if err := l.payWinner(ctx); err != nil {
		return err
	}
	return l.Draw.Set(l.repo.Now().Add(drawPeriod))
}

// payWinner lets the first ticket win a gem.
func (l *LotteryAI) payWinner(ctx context.Context) error {
	first, err := ai.Select[Ticket](ctx, l.repo, ai.Order{}, nil, 1)
	if err != nil || len(first) == 0 {
		return err
	}

	winner := ai.To[Hero](l.repo, first[0].Object.Holder)
	return errors.Join(ai.Remove(l.repo, first[0]), winner.Gain.Send(Amount{"gem", 1}))
}
