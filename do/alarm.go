package do

import (
	"reflect"
	"time"

	"github.com/otpd/otpd/internal/messagekind"
)

// Alarm is a [Message] without an argument, of which an object has at most one. So it needs no id, and setting it twice
// does no harm. It suits a deadline that can move, and whatever repeats:
//
//	type Town struct {
//		do.Object
//		Draw do.Alarm
//	}
//
//	func (t *TownAI) OnDraw() error { return t.Draw.Set(t.repo.Now().Add(24 * time.Hour)) }
//
// The On method may take the time for which the alarm was set, in UTC, after its context if it has one. Counting from
// that time makes up for each run that a downtime has missed:
//
//	func (t *TownAI) OnDraw(due time.Time) error { return t.Draw.Set(sundays.Next(due)) }
//
// An alarm's methods are part of the running handler's transaction, and do not wait. The zero time means now. An alarm
// is unset when its On method begins. It ends with its object, unless it has a method such as OnDrawGone(sender do.ID).
// See https://github.com/otpd/otpd/blob/main/docs/games/messages.md#alarms.
type Alarm struct{ messageHandle }

// Set sets the alarm to a time, in place of any that it has. The OnGenerate and OnRunHere of an object that is loaded
// with its zone cannot set it for later, since they also run when it is due: they call [Alarm.SetIfUnset].
func (a *Alarm) Set(at time.Time) error { return a.change(messagekind.SetAlarm, at) }

// SetIfUnset is Set, but leaves an alarm that waits as it is. Use it where a game starts, which it does many times.
// Outside of a handler, as in Start, it is a transaction of its own, which is repeated until it succeeds.
func (a *Alarm) SetIfUnset(at time.Time) error { return a.change(messagekind.SetAlarmIfUnset, at) }

// Clear unsets the alarm, if it is set.
func (a *Alarm) Clear() error { return a.change(messagekind.ClearAlarm, time.Time{}) }

func (a *Alarm) change(change messagekind.AlarmChange, at time.Time) error {
	if err := a.checkAttached(); err != nil {
		return err
	}

	err := a.in.Sender.ChangeAlarm(a.in.ID, a.member.Kind, change, at)
	return a.in.Sender.NoteFailure(ID{}, err)
}

func (*Alarm) argument() reflect.Type { return reflect.TypeFor[struct{}]() }
