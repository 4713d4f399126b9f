package admin

import (
	"context"
	"maps"
	"slices"

	"github.com/otpd/otpd/clientagent"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/admin/api"
)

// A state server knows the account behind a call, but not behind a set. Agents know it for their sessions, and for the last that have ended.

// loginsQuestion asks for the accounts of sessions, given the ids of either.
var loginsQuestion = Question[[]do.ID, map[do.ID]do.ID]{"logins", (*Server).ownLogins}

func (s *Server) ownLogins(ctx context.Context, _ api.Role, ids []do.ID) (map[do.ID]do.ID, error) {
	wanted, accounts := map[do.ID]bool{}, map[do.ID]do.ID{}
	for _, id := range ids {
		wanted[id] = true
	}
	note := func(session, account do.ID) {
		if !account.IsZero() && (wanted[session] || wanted[account]) {
			accounts[session] = account
		}
	}
	for _, a := range s.Agents {
		for id := range wanted {
			infos, err := a.Sessions(ctx, id)
			if err != nil {
				return nil, err
			}
			for i := range infos {
				note(infos[i].ID, infos[i].Account)
			}
		}
		var ends []clientagent.SessionEnd
		if err := a.Inspect(ctx, func(state *clientagent.State) { ends = state.Ends() }); err != nil {
			return nil, err
		}
		for _, e := range ends {
			note(e.ID, e.Account)
		}
	}
	return accounts, nil
}

// logins returns accounts by session, for some sessions or accounts. It lacks what no agent tells in time.
func (r *Request) logins(ids ...do.ID) map[do.ID]do.ID {
	all := map[do.ID]do.ID{}
	if len(ids) > 0 {
		answers, _ := loginsQuestion.AskAll(r, ids)
		for _, a := range answers {
			maps.Copy(all, a.Value)
		}
	}
	return all
}

// party returns a Param that is an id, or the name of an account.
func (r *Request) party(name string) (do.ID, error) {
	if id, err := ParseID(r.Param(name)); err == nil {
		return id, nil
	}
	p, err := r.server.player(r.Context(), r.Param(name))
	return p.id, err
}

// sessionsOf returns the sessions of an account that agents remember.
func (r *Request) sessionsOf(account do.ID) []do.ID {
	return slices.Collect(maps.Keys(r.logins(account)))
}
