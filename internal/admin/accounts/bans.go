package accounts

import (
	"errors"
	"net/http"
	"slices"
	"strings"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/admin"
	"github.com/otpd/otpd/internal/admin/moderation"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/operator/belongings"
	"github.com/otpd/otpd/internal/stored/accountrow"
	"github.com/otpd/otpd/internal/stored/sanctions"
	"github.com/otpd/otpd/wire"
)

// Auth.Ban and Auth.Unban replace whatever ban they find. So for a request that names the ban which its operator has
// seen, the daemon writes the account's row itself, by compare-and-set.

func banOf(a api.Account) any {
	if a.Ban == nil {
		return nil
	}
	return a.Ban
}

// leftToAuth reports whether Auth changes the ban. Only Auth can call a deletion off.
func leftToAuth(seen moderation.Seen, a admin.Account) bool {
	return !seen.Named || (a.Ban != nil && a.Ban.Reason == accountrow.BeingDeleted)
}

func (s *Service) ban(r *admin.Request) (any, error) {
	var asked api.NewBan
	if err := r.Decode(&asked); err != nil {
		return nil, err
	}
	term, err := moderation.ParseTerm(asked.For)
	if err != nil {
		return nil, err
	}
	if admin.IsBlank(asked.Reason) || len(asked.Reason) > admin.MaxReason {
		return nil, admin.Errorf(http.StatusBadRequest,
			"a ban needs a reason of 1 to %d bytes, which the player is told", admin.MaxReason)
	}
	seen, err := moderation.SeenIn(r)
	if err != nil {
		return nil, err
	}

	return s.changeAccount(r, "ban", asked, banOf, func(a admin.Account) error {
		ban := accountrow.Ban{Reason: asked.Reason, Until: sanctions.End(s.Director.Now(), term)}
		if err := seen.CheckBan(a.Account); err != nil {
			return err
		}
		if err := moderation.CheckShortening(r, a.Name, a.Ban, ban.Until); err != nil {
			return err
		}
		if !leftToAuth(seen, a) {
			return s.imposeBan(r, a, seen, ban)
		}

		// For an operator, Auth also replaces a ban that ends later.
		args := fields.AppendString(fields.AppendString(fields.AppendArrayHeader(nil, 3), a.Key), ban.Reason)
		_, err := s.callAuth(r, "Ban", fields.AppendInt(args, int64(term)))
		return err
	})
}

// imposeBan stores a ban before it ends the sessions. A login that is under way either finds the ban, or has become the
// holder and is ended.
func (s *Service) imposeBan(r *admin.Request, a admin.Account, seen moderation.Seen, ban accountrow.Ban) error {
	if strings.ContainsRune(ban.Reason, 0) { // PostgreSQL cannot store it
		return admin.Errorf(http.StatusUnprocessableEntity, "the reason of a ban cannot contain NUL")
	}

	err := s.storeRoles(r, a, func(a admin.Account) ([]string, error) {
		roles := slices.Sorted(slices.Values(append(slices.Clip(a.Roles), accountrow.Banned)))
		return accountrow.WriteRoles(roles, ban), seen.CheckBan(a.Account)
	})
	if err != nil {
		return err
	}

	r.Bus().Send(do.Account(a.DoID), &wire.Eject{Reason: wire.ReasonKicked, Text: ban.Message()})
	row, class, err := s.LoadRow(r.Context(), a.DoID)
	if err != nil {
		return admin.Errorf(http.StatusInternalServerError,
			"the ban is stored, but a login may have been under way, so kick the player: %v", err)
	}

	account := belongings.Row{ID: a.DoID, Class: class, Fields: row.Fields}
	if holder := account.Link("Holder"); !holder.IsZero() {
		r.Bus().Send(do.Session(holder), &wire.Eject{Reason: wire.ReasonKicked, Text: ban.Message()})
	}
	return nil
}

func (s *Service) unban(r *admin.Request) (any, error) {
	seen, err := moderation.SeenIn(r)
	if err != nil {
		return nil, err
	}

	return s.changeAccount(r, "unban", nil, banOf, func(a admin.Account) error {
		if err := seen.CheckBan(a.Account); err != nil {
			return err
		}
		if a.Ban == nil {
			return admin.Errorf(http.StatusConflict, "%s is not banned", a.Name)
		}
		if !leftToAuth(seen, a) {
			return s.liftBan(r, a, seen)
		}

		_, err := s.callAuth(r, "Unban", fields.AppendString(nil, a.Key))
		return err
	})
}

func (s *Service) liftBan(r *admin.Request, a admin.Account, seen moderation.Seen) error {
	err := s.storeRoles(r, a, func(a admin.Account) ([]string, error) { return a.Roles, seen.CheckBan(a.Account) })
	if err != nil {
		return err
	}

	// An account has a kept ban if a restore has undone its deletion.
	kept := sanctions.Request{Op: sanctions.Unban, Account: a.DoID, Now: s.Director.Now()}
	if _, err := s.Database.Sanctions(r.Context(), kept); err != nil {
		return admin.Errorf(http.StatusInternalServerError,
			"the ban is lifted, but may still hold for the account's former logins, so free them: %v", err)
	}
	return nil
}

// storeRoles writes the column Roles, which also has the ban, by compare-and-set. If the row has changed, it asks for
// the column again.
func (s *Service) storeRoles(r *admin.Request, a admin.Account, column func(admin.Account) ([]string, error)) error {
	class, err := s.AccountClass(r.Context())
	if err != nil {
		return err
	}

	for {
		roles, err := column(a)
		if err != nil {
			return err
		}

		value := fields.Pair{Number: class.FieldByName("Roles").Number, Value: appendStrings(nil, roles)}
		_, err = r.Bus().Ask(r.Context(), do.Control(do.RoleDatabase), func(c uint32) wire.Body {
			return &wire.DBSet{Context: c, DO: a.DoID, Row: a.Version, Fields: fields.MapOf(value)}
		})
		if !errors.Is(err, wire.CodeConflict) {
			return err
		}

		a, err = s.LoadAccount(r.Context(), a.DoID)
		if err != nil {
			return err
		}
	}
}
