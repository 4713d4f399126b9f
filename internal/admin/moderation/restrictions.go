package moderation

import (
	"context"
	"maps"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/admin"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/stored/sanctions"
	"github.com/otpd/otpd/internal/sys/sleep"
	"github.com/otpd/otpd/wire"
)

// Mutes and maintenance are stored in the database, and enforced by the agents. A daemon reads them before its agents
// start, when the daemon that has changed them says so, and at intervals, in case that word was lost. A game's
// mutes arrive only by the interval.

// followEvery is that interval.
const followEvery = 5 * time.Second

func (s *Service) restrictionSubject() admin.Subject {
	return admin.Subject{Title: "Moderation", Routes: []admin.Route{
		{
			Method: "GET", Path: "/accounts/{account}/mute", Role: api.RoleViewer, Handle: s.showMuted,
			Summary: "The mute of a player, even of one without an account.",
		},
		{
			Method: "PUT", Path: "/accounts/{account}/mute", Role: api.RoleModerator, Handle: s.mute,
			Summary: "Keeps a player from sending `chat` fields. Takes `reason`, `for` and `seen`.",
		},
		{
			Method: "DELETE", Path: "/accounts/{account}/mute", Role: api.RoleModerator, Handle: s.unmute,
			Summary: "Lifts a mute. Takes `seen`.",
		},
		{
			Method: "GET", Path: "/mutes", Role: api.RoleViewer, Handle: s.mutes,
			Summary: "The mutes in force. Takes `after` and `limit`.",
		},
		{
			Method: "DELETE", Path: "/accounts/{account}/ban/logins", Role: api.RoleModerator, Handle: s.freeLogins,
			Summary: "Frees the former logins of an account, even a deleted one, from its bans. Takes `seen`.",
		},
		{
			Method: "GET", Path: "/bans", Role: api.RoleViewer, Handle: s.bans,
			Summary: "The bans in force. Takes `after` and `limit`.",
		},
		{
			Method: "GET", Path: "/maintenance", Role: api.RoleViewer, Handle: s.maintenance,
			Summary: "Whether only staff may play, and why.",
		},
		{
			Method: "PUT", Path: "/maintenance", Role: api.RoleDeveloper, Handle: s.startMaintenance,
			Summary: "Lets only staff play. Takes `reason`, `until`, further `players` and `seen`.",
		},
		{
			Method: "DELETE", Path: "/maintenance", Role: api.RoleDeveloper, Handle: s.endMaintenance,
			Summary: "Lets everybody play again. Takes `seen`.",
		},
	}, Questions: []admin.Answerer{
		restrictQuestion.AnsweredBy(s.ownRestrictions),
	}}
}

// enforced has the restrictions that the agents of this daemon know.
type enforced struct {
	atomic.Pointer[sqldb.Restrictions]
	turn chan struct{} // full during a refresh, so that an older reading cannot replace a newer one
}

// restrictQuestion makes a daemon read the restrictions.
var restrictQuestion = admin.Question[struct{}, struct{}]{Name: "restrictions"}

func (s *Service) ownRestrictions(ctx context.Context, _ api.Role, _ struct{}) (struct{}, error) {
	return struct{}{}, s.refreshRestrictions(ctx)
}

// FollowRestrictions keeps the agents up to date, and removes the ended bans of deleted accounts, until ctx ends.
func (s *Service) FollowRestrictions(ctx context.Context) {
	var sweep banSweep
	for {
		attempt, cancel := context.WithTimeout(ctx, admin.RequestTime)
		if err := s.refreshRestrictions(attempt); err != nil { // other parts report an outage of the database
			s.Log.Debug("mutes and maintenance stay as they are", "err", err)
		}
		sweep.advance(attempt, s)
		cancel()

		if !sleep.For(ctx, followEvery) {
			return
		}
	}
}

// refreshRestrictions reads the restrictions, and tells the agents what has changed.
func (s *Service) refreshRestrictions(ctx context.Context) error {
	select {
	case s.enforced.turn <- struct{}{}:
		defer func() { <-s.enforced.turn }()
	case <-ctx.Done():
		return ctx.Err()
	}

	old := *s.enforced.Load()
	stored, err := s.Database.Restrictions(ctx, old)
	if err != nil || stored.Version == old.Version {
		return err
	}

	for _, order := range Orders(old, stored, s.Director.Now()) {
		for _, a := range s.Agents {
			// A timeout must not leave an agent out. This fails only if the agent or the daemon stops.
			_ = a.Restrict(s.Lifetime(), order)
		}
	}
	s.enforced.Store(&stored)
	return nil
}

// restrict logs and stores a change of the restrictions, and returns the daemons that do not enforce it yet.
func restrict(r *admin.Request, c admin.Change, store func(context.Context) error) (silent []api.Silent, err error) {
	err = r.Audit(c, func(*admin.Change) error {
		if err := store(r.Context()); err != nil {
			return err
		}
		_, silent = restrictQuestion.AskAll(r, struct{}{})
		return nil
	})
	return silent, err
}

// Orders returns the messages that bring an agent from some restrictions to others.
func Orders(from, to sqldb.Restrictions, now time.Time) []wire.Body {
	var orders []wire.Body
	if m := to.Maintenance; m != nil {
		orders = append(orders, &wire.Maintenance{Until: endOf(*m), Reason: m.Reason, Staff: to.Staff})
	} else if from.Maintenance != nil {
		orders = append(orders, &wire.Maintenance{})
	}

	changed := map[do.ID]*wire.Mute{}
	for player, old := range from.Mutes {
		if _, stays := to.Mutes[player]; stays {
			continue
		}
		changed[player] = &wire.Mute{Player: player}
		if lasts(old, now) {
			changed[player].Text = sanctions.UnmuteText
		}
	}
	for player, terms := range to.Mutes {
		if old, had := from.Mutes[player]; !had || old.Reason != terms.Reason || !old.Until.Equal(terms.Until) {
			changed[player] = &wire.Mute{Player: player, Until: endOf(terms), Text: sanctions.Terms(terms).MuteText()}
		}
	}

	for _, player := range slices.SortedFunc(maps.Keys(changed), do.ID.Compare) {
		orders = append(orders, changed[player])
	}
	return orders
}

// endOf returns the end of a restriction in Unix nanoseconds.
func endOf(terms sqldb.Terms) int64 {
	if terms.Until.IsZero() {
		return math.MaxInt64
	}
	return terms.Until.UnixNano()
}

func lasts(terms sqldb.Terms, now time.Time) bool { return now.UnixNano() < endOf(terms) }

// roundUp returns the first multiple of a unit from t on, so that the time which players read is not too early.
func roundUp(t time.Time, unit time.Duration) time.Time { return t.Add(unit - 1).Truncate(unit).UTC() }
