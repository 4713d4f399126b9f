package accounts

import (
	"context"
	"errors"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/stored/accountrow"
	"github.com/otpd/otpd/uberdog/auth"
)

// The search for abandoned guests reads all guests, a page at a time, because no index has the end of their tokens.
const (
	searchDelay    = time.Minute // after the start of the process, and after a page could not be read
	searchInterval = 24 * time.Hour
	searchPage     = 100
	searchPause    = 100 * time.Millisecond // between pages
	expiryTime     = time.Minute            // for the deletion of one guest
)

func (a *account) isBeingDeleted() bool { return a.ban.Reason == accountrow.BeingDeleted }

// lastExpiry returns when the last token of an account expires, or has expired. It is zero without tokens.
func lastExpiry(a *account) time.Time {
	var last time.Time
	for _, t := range a.tokens {
		if t.Expires.After(last) {
			last = t.Expires
		}
	}
	return last
}

// postponeExpiry makes Config.ExpireGuests count from now at the earliest, for a guest who loses a way in. It leaves
// a token without a sum, which has just expired.
func (s *service) postponeExpiry(a *account) {
	if a.isGuest() && !lastExpiry(a).After(s.now()) {
		s.dropExpired(a)
		a.tokens = append(a.tokens, auth.StoredToken{Expires: s.stamp()})
	}
}

// looksAbandoned reports whether a guest's own row allows its expiry.
func (s *service) looksAbandoned(a *account) bool {
	if a.ban.Reason == accountrow.BeingRestored {
		return false
	}

	since := lastExpiry(a)
	if since.IsZero() {
		since = a.created.Add(s.cfg.TokenLife)
	}
	return s.now().Sub(since) >= s.cfg.ExpireGuests && len(accountrow.Privileges(a.roles)) == 0
}

// searchGuests expires the abandoned guests of the page after last, when wait has passed, and schedules the next page.
func (u *AuthUD) searchGuests(wait time.Duration, last *ai.Row[auth.Account]) {
	u.repo.After(wait, func(ctx context.Context) error {
		guests := ai.Prefix("Name", auth.GuestPrefix)
		rows, err := ai.Select(ctx, u.repo, ai.Order{By: "Name"}, last, searchPage, guests)
		if err != nil {
			u.log.Warn("accounts: could not search for abandoned guests", "err", err)
			u.searchGuests(searchDelay, last)
			return nil
		}

		stored := &accountRows{u.repo}
		for _, row := range rows {
			if err := u.expireGuest(ctx, stored.accountOf(row)); err != nil {
				u.log.Warn("accounts: could not delete an abandoned guest", "do", row.ID, "err", err)
			}
		}

		if len(rows) < searchPage {
			u.searchGuests(searchInterval, nil)
		} else {
			u.searchGuests(searchPause, &rows[len(rows)-1])
		}
		return nil
	})
}

// expireGuest deletes a guest if it is abandoned.
func (u *AuthUD) expireGuest(ctx context.Context, a *account) error {
	if !u.looksAbandoned(a) {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, expiryTime)
	defer cancel()

	keep, err := u.keepsGuest(ctx, a)
	if err != nil || keep {
		return err
	}
	if err := u.keepBan(ctx, a); err != nil {
		return err
	}

	// This write fails if anything has happened to the account since it was read, and ends its chance to return.
	a.roles = distinct(append(a.roles, auth.RoleBanned))
	a.ban = accountrow.Ban{Reason: accountrow.BeingDeleted}
	err = u.store.put(ctx, a)
	if lostRace(err) {
		return nil
	}
	if err != nil {
		return err
	}

	// The next guest does not wait for the hooks of this one.
	err = u.deleteAccount(ctx, a, 0)
	if isMissing(err) || errors.Is(err, errHooksPending) { // another process was faster, or the resumer goes on
		return nil
	}
	return err
}

// keepsGuest reports whether a guest that looks abandoned has a reason to stay.
func (u *AuthUD) keepsGuest(ctx context.Context, a *account) (bool, error) {
	linked, err := u.ownerOfLogin(ctx, "Account", fields.AppendBin(nil, a.id[:]))
	if err != nil || !linked.IsZero() {
		return true, err
	}

	offline, err := u.repo.Offline(ctx, a.id)
	if err != nil || len(offline) == 0 {
		return true, err
	}

	if u.cfg.KeepGuest == nil {
		return false, nil
	}

	keep, err := u.cfg.KeepGuest(ctx, a.identity())
	if err != nil {
		return true, err
	}
	return keep, u.repo.Commit(ctx)
}
