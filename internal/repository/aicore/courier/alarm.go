package courier

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/messagekind"
	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/internal/stored/messagerow"
	"github.com/otpd/otpd/internal/sys/backoff"
)

// An alarm is a message whose id follows from its target and its name. So the database keeps it unique, and a handler
// can write it without having read it. Its delivery names the version that was read, and fails if it was set again.
//
// After a rename it may still wait under its earlier name. Whatever replaces or removes one of the two rows removes the
// other as well.

// ChangeAlarm implements messagekind.Sender.
func (c *Courier) ChangeAlarm(of [16]byte, kind *messagekind.Kind, change messagekind.AlarmChange, at time.Time) error {
	err := c.changeAlarm(of, kind, change, at)
	if change == messagekind.SetAlarmIfUnset && errors.Is(err, loop.ErrNoHandler) {
		err = c.setAlarmSoon(of, kind, at)
	}
	if err != nil {
		return fmt.Errorf("repository: alarm %s of %s: %w", kind, do.ID(of), err)
	}
	return nil
}

// clearsAlarm is the op that removes the row of an alarm, if there is one.
var clearsAlarm = aicore.Op{Kind: aicore.OpRemove, Mode: aicore.RowAnyway}

// changeAlarm adds the change to the running handler.
func (c *Courier) changeAlarm(of do.ID, kind *messagekind.Kind, change messagekind.AlarmChange, at time.Time) error {
	h, class, err := c.handlerFor("change alarms")
	if err != nil {
		return err
	}

	if change == messagekind.SetAlarm && h.FollowsWaking(of) && at.After(c.now()) {
		return h.Abort(aicore.Mistake("OnGenerate and OnRunHere also run when the alarm wakes its object's zone, " +
			"so Set would postpone it before it is delivered. Call SetIfUnset"))
	}

	op := clearsAlarm
	if change == messagekind.ClearAlarm {
		err = c.checkTarget(of)
	} else {
		op.Kind = aicore.OpInsert
		op.Fields, err = c.newRow(h, of, kind, struct{}{}, at)
	}
	if err != nil {
		return err
	}

	if change == messagekind.SetAlarmIfUnset {
		op.Mode = aicore.RowIfAbsent
	} else if kind.Was != "" {
		if err := c.repo.WriteRow(messagerow.AlarmID(of, kind.Was), class, clearsAlarm); err != nil {
			return err
		}
	}
	return c.repo.WriteRow(messagerow.AlarmID(of, kind.Name), class, op)
}

// setAlarmSoon sets an unset alarm for a game's Start, which is no handler, and is not repeated after a failure.
func (c *Courier) setAlarmSoon(of do.ID, kind *messagekind.Kind, at time.Time) error {
	if err := c.checkTarget(of); err != nil {
		return err
	}
	if _, err := c.dueTime(at); err != nil {
		return err
	}

	pauses := backoff.Doubling{First: firstRetry, Max: reportEvery}
	task := func(context.Context) error { return c.changeAlarm(of, kind, messagekind.SetAlarmIfUnset, at) }

	var try func(pause time.Duration)
	try = func(pause time.Duration) {
		h := &aicore.Handler{What: "Start", Task: task, After: func(err error) {
			if err != nil {
				c.reportTrouble("set the alarm "+kind.String(), err)
				try(pauses.Next(pause))
			}
		}}
		c.repo.Timers.After(pause, func() { c.repo.Spawn(h) })
	}
	try(0)
	return nil
}

// removeAlarm adds the removal of a delivered alarm to the handler. If its method has set it again, that stays.
func (b *batch) removeAlarm(m *messagerow.Row, kind *messagekind.Kind) error {
	for _, name := range kind.Names() {
		op := aicore.Op{Kind: aicore.OpRemove, Mode: aicore.RowDelivered}
		if name == m.Kind {
			op.Row = m.Version
		}
		if err := b.c.repo.WriteRow(messagerow.AlarmID(m.Target, name), b.rowClass, op); err != nil {
			return err
		}
	}
	return nil
}
