package moderation

import (
	"context"
	"net/http"
	"slices"
	"time"

	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/admin"
	"github.com/otpd/otpd/internal/class/evolve"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/stored/sanctions"
)

func showMute(terms sqldb.Terms) *api.Mute {
	mute := &api.Mute{Reason: terms.Reason}
	if !terms.Until.IsZero() {
		mute.Until = &terms.Until
	}
	return mute
}

// MuteOf returns the mute that this daemon enforces on a player, or nil.
func (s *Service) MuteOf(player do.ID) *api.Mute {
	terms, ok := s.enforced.Load().Mutes[player]
	if !ok || !lasts(terms, s.Director.Now()) {
		return nil
	}
	return showMute(terms)
}

func hasChat(c *do.Class) bool {
	return slices.ContainsFunc(c.Fields(), func(f *do.Field) bool { return f.Has(fields.Chat) && !evolve.Retired(f) })
}

// restricted returns whom a restriction of a player is about: the account, even if the game does not have it from Auth,
// or else the session.
func restricted(r *admin.Request, text string) (admin.Player, error) {
	p, err := r.OnePlayer(text)
	if err != nil {
		return p, err
	}

	if list := r.Server.ListSessions(r, admin.SessionQuery{Of: p.ID, Most: 1}); len(list.Sessions) > 0 {
		return admin.Player{ID: admin.PlayerOf(list.Sessions[0]), Name: r.Server.AuditTarget(r, p, list)}, nil
	}

	a, err := r.Server.LoadAccount(r.Context(), p.ID)
	if admin.LacksAccounts(err) {
		return p, nil
	}
	return admin.Player{ID: a.DoID, Name: a.Name}, err
}

func (s *Service) showMuted(r *admin.Request) (any, error) {
	p, err := restricted(r, r.Param("account"))
	if err != nil {
		return nil, err
	}
	if err := s.refreshRestrictions(r.Context()); err != nil {
		return nil, err
	}
	return api.Muted{ID: p.ID.String(), Name: p.Name, Mute: s.MuteOf(p.ID)}, nil
}

func (s *Service) mute(r *admin.Request) (any, error) {
	var asked api.NewMute
	if err := r.Decode(&asked); err != nil {
		return nil, err
	}
	term, err := ParseTerm(asked.For)
	if err != nil {
		return nil, admin.Errorf(http.StatusBadRequest,
			"%.60q is not how long a mute lasts: write 30m, 12h, 7d or forever", asked.For)
	}
	if admin.IsBlank(asked.Reason) || len(asked.Reason) > admin.MaxReason {
		return nil, admin.Errorf(http.StatusBadRequest,
			"a mute needs a reason of 1 to %d bytes, which the player is told", admin.MaxReason)
	}

	schema, err := s.Schema(r.Context())
	if err != nil {
		return nil, err
	}
	if !slices.ContainsFunc(schema.Classes(), hasChat) {
		return nil, admin.Errorf(http.StatusNotImplemented,
			"a mute would have no effect: add the word chat to the tags of the fields with which players talk")
	}

	terms := sqldb.Terms{Reason: asked.Reason}
	if term > 0 {
		terms.Until = roundUp(s.Director.Now().Add(term), time.Second)
	}
	return s.setMute(r, "account mute", &terms)
}

func (s *Service) unmute(r *admin.Request) (any, error) { return s.setMute(r, "account unmute", nil) }

// setMute replaces the mute of the request's player, or lifts it if terms is nil.
func (s *Service) setMute(r *admin.Request, action string, terms *sqldb.Terms) (any, error) {
	seen, err := SeenIn(r)
	if err != nil {
		return nil, err
	}
	p, err := restricted(r, r.Param("account"))
	if err != nil {
		return nil, err
	}
	if err := s.refreshRestrictions(r.Context()); err != nil {
		return nil, err
	}

	old := s.MuteOf(p.ID)
	muted := api.Muted{ID: p.ID.String(), Name: p.Name}
	if terms != nil {
		muted.Mute = showMute(*terms)
	}

	change := admin.Change{Action: action, Target: p.Name, Old: old, New: muted.Mute}.Of(p.ID)
	muted.Silent, err = restrict(r, change, func(context.Context) error { return s.storeMute(r, p, seen, terms) })
	return muted, err
}

// storeMute leaves the comparison with the present mute to the database's transaction, because a game may mute the
// same player at this moment.
func (s *Service) storeMute(r *admin.Request, p admin.Player, seen Seen, terms *sqldb.Terms) error {
	request := sanctions.Request{
		Op: sanctions.Mute, Now: s.Director.Now(), Account: p.ID, Terms: (*sanctions.Terms)(terms),
	}
	if terms != nil {
		keep, err := keepsLonger(r)
		if err != nil {
			return err
		}
		if !keep {
			request.Op = sanctions.SetMute
		}
	}

	answer, err := s.Database.SanctionsIf(r.Context(), request, func(stored *sqldb.Terms) error {
		if err := seen.check("the mute of "+p.Name, s.inForce(stored)); err != nil {
			return err
		}
		if terms != nil && sameTerms(stored, terms) {
			return admin.ErrAlreadySo
		}
		return nil
	})
	switch {
	case err != nil:
		return err
	case answer.Longer != nil:
		return errLonger(p.Name, "muted", sqldb.Terms(*answer.Longer))
	case answer.Muted == nil:
		return admin.Errorf(http.StatusConflict, "%s is not muted", p.Name)
	}
	return nil
}
