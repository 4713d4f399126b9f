package moderation

import (
	"context"
	"net/http"
	"strings"
	"time"

	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/admin"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/stored/accountrow"
	"github.com/otpd/otpd/internal/stored/sanctions"
)

// The logins of a deleted account are forgotten when its ban has ended.
const (
	banSweepEvery = time.Hour
	banSweepPage  = 100
)

func (s *Service) sanctions(ctx context.Context, request sanctions.Request) (sanctions.Answer, error) {
	request.Now = s.Director.Now()
	return s.Database.Sanctions(ctx, request)
}

// banSweep is the progress of the search for kept bans that have ended.
type banSweep struct {
	due   time.Time
	after do.ID
}

// advance sweeps the next page, if that is due.
func (w *banSweep) advance(ctx context.Context, s *Service) {
	if time.Now().Before(w.due) {
		return
	}

	swept, err := s.sanctions(ctx, sanctions.Request{Op: sanctions.Sweep, Account: w.after, Limit: banSweepPage})
	if err != nil {
		s.Log.Debug("the ended bans of deleted accounts stay for now", "err", err)
	}

	w.after = swept.Next
	if w.after.IsZero() {
		w.due = time.Now().Add(banSweepEvery)
	}
}

// freeLogins forgets the former logins of an account, or one former login, so that no ban holds for them.
func (s *Service) freeLogins(r *admin.Request) (any, error) {
	request, owner, err := s.formerLogins(r, r.Param("account"))
	if err != nil {
		return nil, err
	}

	seen, err := SeenIn(r)
	if err != nil {
		return nil, err
	}
	if seen.Named && request.Account.IsZero() {
		return nil, admin.Errorf(http.StatusBadRequest, "seen needs an account, and not one of its logins")
	}

	// The log must not have the login, of which only a digest was kept.
	change := admin.Change{
		Action: "account unban", Target: owner.String(), New: map[string]string{"former_logins": "freed"},
	}
	var freed api.FreedLogins
	err = r.Audit(change.Of(owner), func(*admin.Change) error {
		request.Now = s.Director.Now()
		answer, err := s.Database.SanctionsIf(r.Context(), request, func(kept *sqldb.Terms) error {
			return seen.check("the ban of "+owner.String(), s.inForce(kept))
		})
		if err != nil {
			return err
		}
		if len(answer.Entries) == 0 {
			return admin.Errorf(http.StatusConflict, "no former logins of %s are remembered", owner)
		}

		for _, e := range answer.Entries {
			freed.Accounts = append(freed.Accounts, e.Account.String())
		}
		return nil
	})
	return freed, err
}

// formerLogins returns the request that frees the logins which a text means, and the account that had them last.
func (s *Service) formerLogins(r *admin.Request, text string) (sanctions.Request, do.ID, error) {
	var keys []string
	for parts, i := strings.Split(text, "/"), 1; i < min(len(parts), 8); i++ { // an issuer may be a URL
		keys = append(keys, accountrow.SubjectKey(strings.Join(parts[:i], "/"), strings.Join(parts[i:], "/")))
	}
	owners, err := s.sanctions(r.Context(), sanctions.Request{Op: sanctions.Owners, Logins: keys})
	if err != nil {
		return sanctions.Request{}, do.ID{}, err
	}
	if n := len(owners.Entries); n > 0 {
		return sanctions.Request{Op: sanctions.Free, Logins: keys}, owners.Entries[n-1].Account, nil
	}

	a, err := r.Account(text)
	if id, notID := do.ParseID(text); notID == nil && !id.IsZero() && admin.IsNotFound(err) { // it may be deleted
		return sanctions.Request{Op: sanctions.Free, Account: id}, id, nil
	}
	return sanctions.Request{Op: sanctions.Free, Account: a.DoID}, a.DoID, err
}
