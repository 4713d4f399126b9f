package clientagent

import (
	"context"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// restrictions are the mutes and the maintenance that operators have ordered. Every agent has all of them. So they hold
// whichever program serves the logins, and a session need not take them along when it moves.
type restrictions struct {
	mutes       map[do.ID]*mute // by account or session
	maintenance *maintenance    // nil if there is none
}

type mute struct {
	until    int64
	text     string
	remindAt int64 // from when a refusal comes with a notice again
}

type maintenance struct {
	until  int64
	reason string
	staff  map[do.ID]bool
}

// remindEvery is the least time between two notices of one mute, in nanoseconds.
const remindEvery = int64(5 * time.Second)

// Restrict, for otpd's own packages, passes a wire.Mute or wire.Maintenance to the State. It is safe for concurrent
// use.
func (a *Agent) Restrict(ctx context.Context, order wire.Body) error {
	return a.Inspect(ctx, func(*State) { a.step(wire.Message{Body: order}) })
}

// mute begins, changes or lifts a mute, and tells the player's sessions.
func (s *State) mute(b *wire.Mute) {
	if s.restrictions.mutes == nil {
		s.restrictions.mutes = map[do.ID]*mute{}
	}
	if b.Until == 0 {
		delete(s.restrictions.mutes, b.Player)
	} else {
		s.restrictions.mutes[b.Player] = &mute{until: b.Until, text: b.Text}
	}

	toPlayer := wire.Message{To: []do.Channel{do.Account(b.Player), do.Session(b.Player)}, Body: b}
	for _, t := range s.sessions.addressees(&toPlayer) {
		s.schema.notify(t, b.Text)
	}
}

// checkMute refuses a chat field of a muted player. Games seldom show why an event was refused, so the player also gets
// a notice.
func (pm *permissions) checkMute(t *session) verdict {
	for _, player := range [...]do.ID{t.account, t.id} {
		m := pm.restrictions.mutes[player]
		if m == nil || pm.now >= m.until {
			continue
		}

		if pm.now >= m.remindAt {
			m.remindAt = pm.now + remindEvery
			pm.schema.notify(t, m.text)
		}
		return excuse(wire.CodeDenied, m.text)
	}
	return verdict{}
}

// NoticeOf, for otpd's own packages, returns the event with which operators write to players: Notice of one of the
// game's UberDOGs, or else that of Auth. The event is nil if the schema has neither.
func NoticeOf(schema *do.Schema) (dog do.ID, event *do.Field) {
	for _, b := range schema.UberDOGs() {
		f := schema.Class(b.Class).FieldByName("Notice")
		if f == nil || f.Kind != do.FieldEvent || f.Type.Kind() != fields.KindString {
			continue
		}
		if f.Keywords.Has(fields.Broadcast) && (event == nil || event.Class.Name() == "Auth") {
			dog, event = b.ID, f
		}
	}
	return dog, event
}

// notify sends a notice to a client, if the game has an event that takes the text.
func (sc *schemas) notify(t *session, text string) {
	if text == "" || sc.current == nil || t.state == wire.StateNew || t.conn.paused {
		return
	}

	dog, event := NoticeOf(sc.current)
	value := fields.AppendString(nil, text)
	if event != nil && event.Type.Check(value) == nil {
		t.conn.send(&wire.ClientUpdate{Alias: wire.UberDOGAlias(dog), Field: event.Number, Value: value})
	}
}

// maintain begins, changes or ends the maintenance. The sweep ends the sessions of players, a share at a time, and also
// finds those that arrive from an agent which has not heard of it yet.
func (s *State) maintain(b *wire.Maintenance) {
	if b.Until == 0 {
		s.restrictions.maintenance = nil
		return
	}

	m := &maintenance{until: b.Until, reason: b.Reason, staff: make(map[do.ID]bool, len(b.Staff))}
	for _, account := range b.Staff {
		m.staff[account] = true
	}
	s.restrictions.maintenance = m
}

// text returns what players are told.
func (m *maintenance) text(now int64) string {
	if now >= m.until {
		return "down for maintenance, for longer than planned: " + m.reason
	}
	return time.Unix(0, m.until).UTC().Format(wire.MaintenanceLayout) + ": " + m.reason
}

// shutsOut reports whether a session with an account and a state has to end. One that has not logged in may stay as
// long as it could belong to staff. m may be nil.
func (m *maintenance) shutsOut(account do.ID, state wire.SessionState) bool {
	switch {
	case m == nil, state == wire.StateNew:
		return false
	case account.IsZero():
		return state == wire.StateEstablished || len(m.staff) == 0
	}
	return !m.staff[account]
}

// turnAway ends a session because of the maintenance.
func (t *session) turnAway() {
	t.eject(wire.ReasonMaintenance, t.env.restrictions.maintenance.text(t.env.now))
}

// isOutage reports whether a call has failed because the game or the database is not there. Unlike Code.Temporary, it
// includes a game that is stopped, and leaves out an overload, after which staff can still log in.
func isOutage(code wire.Code) bool {
	return code == wire.CodeNoAI || (code.Temporary() && code != wire.CodeOverload)
}

// failsForMaintenance reports whether a call before the login has met an outage during maintenance. Nobody can tell
// staff from players then, and the client would keep trying without ever learning why.
func (t *session) failsForMaintenance(code wire.Code) bool {
	return t.env.restrictions.maintenance != nil && t.account.IsZero() && isOutage(code)
}
