package admin

import (
	"context"
	"net/http"
	"slices"
	"time"

	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/operator/api"
)

func showMute(terms sqldb.Terms) *api.Mute {
	mute := &api.Mute{Reason: terms.Reason}
	if !terms.Until.IsZero() {
		mute.Until = &terms.Until
	}
	return mute
}

// muteOf returns the mute that this daemon enforces on a player, or nil.
func (s *Server) muteOf(player do.ID) *api.Mute {
	terms, ok := s.enforced.Load().Mutes[player]
	if !ok || !lasts(terms, s.Director.Now()) {
		return nil
	}
	return showMute(terms)
}

func hasChat(c *do.Class) bool {
	return slices.ContainsFunc(c.Fields(), func(f *do.Field) bool { return f.Words.Has(fields.Chat) && !f.Retired() })
}

// restricted returns whom a restriction of a player is about: the account, even if the game does not have it from Auth,
// or else the session.
func (r *Request) restricted(text string) (player, error) {
	p, err := r.onePlayer(text)
	if err != nil {
		return p, err
	}

	if list := r.server.listSessions(r, sessionQuery{Of: p.id, Most: 1}); len(list.Sessions) > 0 {
		return player{playerOf(list.Sessions[0]), r.server.target(r, p, list)}, nil
	}

	a, err := r.server.loadAccount(r.Context(), p.id)
	if lacksAccounts(err) {
		return p, nil
	}
	return player{a.id, a.Name}, err
}

func (s *Server) mute(r *Request) (any, error) {
	var asked api.NewMute
	if err := r.Decode(&asked); err != nil {
		return nil, err
	}
	term, err := parseTerm(asked.For)
	if err != nil {
		return nil, Errorf(http.StatusBadRequest,
			"%.60q is not how long a mute lasts: write 30m, 12h, 7d or forever", asked.For)
	}
	if asked.Reason == "" || len(asked.Reason) > maxReason {
		return nil, Errorf(http.StatusBadRequest,
			"a mute needs a reason of 1 to %d bytes, which the player is told", maxReason)
	}

	schema, err := s.Schema(r.Context())
	if err != nil {
		return nil, err
	}
	if !slices.ContainsFunc(schema.Classes(), hasChat) {
		return nil, Errorf(http.StatusNotImplemented,
			"a mute would have no effect: add the word chat to the tags of the fields with which players talk")
	}

	terms := sqldb.Terms{Reason: asked.Reason}
	if term > 0 {
		terms.Until = roundUp(s.Director.Now().Add(term), time.Second)
	}
	return s.setMute(r, "account mute", &terms)
}

func (s *Server) unmute(r *Request) (any, error) { return s.setMute(r, "account unmute", nil) }

// setMute replaces the mute of the request's player, or lifts it if terms is nil.
func (s *Server) setMute(r *Request, action string, terms *sqldb.Terms) (any, error) {
	p, err := r.restricted(r.Param("account"))
	if err != nil {
		return nil, err
	}
	if err := s.refreshRestrictions(r.Context()); err != nil {
		return nil, err
	}

	old := s.muteOf(p.id)
	muted := api.Muted{ID: p.id.String(), Name: p.name}
	if terms != nil {
		muted.Mute = showMute(*terms)
	}

	change := Change{Action: action, Target: p.name, Old: old, New: muted.Mute}.of(p.id)
	muted.Silent, err = r.restrict(change, func(ctx context.Context) error {
		if terms == nil && old == nil {
			return Errorf(http.StatusConflict, "%s is not muted", p.name)
		}
		if terms != nil {
			if err := r.checkShortening(p.name, "muted", (*api.Ban)(old), terms.Until); err != nil {
				return err
			}
		}
		return s.Database.SetMute(ctx, p.id, terms, s.Director.Now())
	})
	return muted, err
}
