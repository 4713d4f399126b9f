package repository

import "github.com/otpd/otpd/fields"

// A State sends an event to the AI that the object has at that moment. If the object gets another AI before the handler's changes
// arrive, they may be refused, and this side cannot run the handler again, since it is not told the object's values any more. So it
// passes the event on to the next AI, as it does with a call.

// passOn gives the handler's event to the object's present AI, if that is another one by now and nothing that the handler did has left.
// It reports whether it has.
func (a *Activity) passOn() bool {
	o := a.Object
	if !a.forAI || a.sent || o.Runs || o.RanAtEnd || !a.s.Shards.Known(o.ID) || a.s.Scheduler.Closed.Load() {
		return false
	}
	a.s.port.(directSender).PassEvents(o, fields.MapOf(fields.Pair{Number: a.Field.Number, Value: a.Arg}), a.From.Channel)
	return true
}
