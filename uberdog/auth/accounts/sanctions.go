package accounts

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/stored/accountrow"
	"github.com/otpd/otpd/internal/stored/sanctions"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/wire"
)

// A ban also holds for the logins that its account once had. A login is remembered before it leaves its account, and
// looked up only after it was found to lead nowhere, so there is no moment at which it is free.

// askSanctions has the database run a request.
func askSanctions(ctx context.Context, r *ai.Repository, request sanctions.Request) ([]sanctions.Entry, error) {
	request.Now = r.Now()
	text, err := json.Marshal(request)
	if err != nil {
		return nil, err
	}

	body, err := r.Request(ctx, do.Control(do.RoleDatabase), func(c uint32) wire.Body {
		return &wire.DBSanctions{Context: c, Request: text}
	})
	if err != nil {
		return nil, err
	}
	are, ok := body.(*wire.DBSanctionsAre)
	if !ok {
		return nil, fmt.Errorf("unexpected %s", body.Type())
	}

	var answer sanctions.Answer
	if err := json.Unmarshal(are.Answer, &answer); err != nil {
		return nil, err
	}
	return answer.Entries, nil
}

// sanctionsIfStored is askSanctions for logins, links and deletions. These also have to work where no sanctions can be
// stored: with a game's own backend, or a database user who may not create the table.
func (u *AuthUD) sanctionsIfStored(ctx context.Context, request sanctions.Request) ([]sanctions.Entry, error) {
	entries, err := askSanctions(ctx, u.repo, request)
	if !errors.Is(err, wire.CodeNoField) {
		return entries, err
	}

	if request.Op == sanctions.Remember {
		u.log.Warn("accounts: a ban will not hold for the former logins of this account",
			"do", request.Account, "err", err)
	}
	return nil, nil
}

// moderatorsBan returns the ban of an account, or nil. The bans that a deletion and a restore set do not count.
func (a *account) moderatorsBan() *sanctions.Terms {
	if !a.identity().Has(auth.RoleBanned) || a.isBeingDeleted() || a.ban.Reason == accountrow.BeingRestored {
		return nil
	}
	return &sanctions.Terms{Until: a.ban.Until, Reason: a.ban.Reason}
}

// checkFormerOwners refuses a login that leads nowhere, if a banned account once had it. It can still go back to that
// account. to is the account that is to get it, or zero for a new one.
func (s *service) checkFormerOwners(ctx context.Context, who Subject, to do.ID) error {
	lookup := sanctions.Request{Op: sanctions.Owners, Logins: []string{who.key()}}
	owners, err := s.sanctions(ctx, lookup)
	if err != nil || len(owners) == 0 {
		return err
	}

	for i, owner := range owners {
		owners[i].Terms = nil
		if a, err := s.store.byID(ctx, owner.Account); err == nil {
			owners[i].Terms = a.moderatorsBan()
		} else if !isMissing(err) {
			return err
		}
	}

	// The kept bans are read last, because a deletion may have taken a ban from its account meanwhile.
	kept, err := s.sanctions(ctx, lookup)
	if err != nil {
		return err
	}

	for _, owner := range append(owners, kept...) {
		if owner.Terms != nil && owner.Account != to {
			s.counts.denied.Add(1)
			return refused(wire.CodeDenied, accountrow.Ban(*owner.Terms).Message())
		}
	}
	return nil
}

// keepBan stores a moderator's ban with the account's logins, before a deletion replaces the ban by its own.
func (s *service) keepBan(ctx context.Context, a *account) error {
	ban := a.moderatorsBan()
	if ban == nil {
		return nil
	}

	keys, err := s.linkedKeys(ctx, a.id)
	if err != nil {
		return err
	}
	if _, _, ok := accountrow.FirstLogin(a.name, a.label); ok {
		keys = append(keys, a.name)
	}

	_, err = s.sanctions(ctx, sanctions.Request{Op: sanctions.Remember, Account: a.id, Logins: keys, Terms: ban})
	return err
}

// eraseSanctions removes the mute and the former logins of an account, unless a kept ban needs the logins.
func (s *service) eraseSanctions(ctx context.Context, a *account) error {
	_, err := s.sanctions(ctx, sanctions.Request{Op: sanctions.Erase, Account: a.id})
	return err
}

// keysOfLogins returns the keys of an account's logins that have a row.
func (u *AuthUD) keysOfLogins(ctx context.Context, account do.ID) ([]string, error) {
	rows, class, err := u.findLogins(ctx, "Account", fields.AppendBin(nil, account[:]))
	if len(rows) == 0 || class.FieldByName("Key") == nil {
		return nil, err
	}

	var keys []string
	for _, row := range rows {
		stored, _ := row.Fields.Get(class.FieldByName("Key").Number)
		key, _, err := fields.ReadString(stored)
		if err != nil {
			return nil, fmt.Errorf("the login %s has no key", row.DO)
		}
		keys = append(keys, string(key))
	}
	return keys, nil
}
