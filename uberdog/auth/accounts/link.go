package accounts

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/wire"
)

// maxLogins is the most external logins that an account can be given.
const maxLogins = 16

func errNoLinking() error {
	return refused(wire.CodeDenied, "linked logins are disabled: the game does not set accounts.LoginsConfig.Linking")
}

func errLoginTaken() error { return refused(wire.CodeUnique, "this login belongs to another account") }

// OnList returns the logins of the session's account.
func (u *loginsUD) OnList(ctx context.Context, _ struct{}) (auth.LoginList, error) {
	a, err := u.accounts.callersAccount(ctx)
	if err != nil {
		return auth.LoginList{}, err
	}
	return u.list(ctx, a)
}

func (u *loginsUD) list(ctx context.Context, a *account) (auth.LoginList, error) {
	rows, err := u.rows.of(ctx, a)
	if err != nil {
		return auth.LoginList{}, fmt.Errorf("accounts: logins of %s: %w", a.id, err)
	}

	list := auth.LoginList{Password: u.accounts.hasPassword(a)}
	for _, row := range rows {
		login := auth.ExternalLogin{Issuer: row.Object.Issuer, Subject: row.Object.Subject, Linked: row.Object.Linked}
		list.External = append(list.External, login)
	}
	return list, nil
}

func (s *service) hasPassword(a *account) bool { return a.hash != "" && !s.cfg.NoPasswords }

// ownAccount returns the account whose logins a player wants to change. It asks for the password as ChangePassword
// does: otherwise a stolen token could become a login that outlasts a new password.
func (u *loginsUD) ownAccount(ctx context.Context, password string) (*account, error) {
	if !u.cfg.Linking {
		return nil, errNoLinking()
	}

	s := u.accounts
	a, err := s.callersAccount(ctx)
	if err != nil {
		return nil, err
	}
	if err := s.checkBanned(a); err != nil {
		return nil, err
	}
	if !s.hasPassword(a) {
		return a, nil
	}

	if err := s.confirmPassword(ctx, a, password, "the account's password is missing or wrong"); err != nil {
		return nil, err
	}
	return a, nil
}

// managedAccount returns the account whose logins a process wants to change.
func (u *loginsUD) managedAccount(ctx context.Context, c auth.LoginChange) (*account, error) {
	if !u.cfg.Linking {
		return nil, errNoLinking()
	}

	a, err := u.accounts.store.byID(ctx, c.Account)
	if err != nil {
		return nil, fmt.Errorf("accounts: load %s: %w", c.Account, err)
	}
	return a, checkStaff(a, c.Staff)
}

// OnLink adds the login of a ticket to the session's account.
func (u *loginsUD) OnLink(ctx context.Context, r auth.LinkRequest) (auth.LoginList, error) {
	s := u.accounts
	a, err := u.ownAccount(ctx, r.Password)
	if err != nil {
		return auth.LoginList{}, err
	}
	if s.cfg.Authenticator == nil {
		return auth.LoginList{}, errNoTickets()
	}

	session := s.caller(ctx).Channel
	network, err := s.countAddress(ctx, session)
	if err != nil {
		return auth.LoginList{}, err
	}
	who, err := s.authenticate(ctx, session, r.Ticket)
	if err != nil {
		return auth.LoginList{}, err
	}
	s.addresses.GiveBack(network)

	return u.link(ctx, a, who, func(other *account) (bool, error) {
		if u.cfg.Conflict == nil || other.identity().Has(auth.RoleBanned) { // a move would evade the ban
			return false, nil
		}
		if mute, err := s.muteOf(ctx, other); err != nil || mute != nil {
			return false, err
		}

		conflict := Conflict{Login: who, Account: a.identity(), Other: other.identity(), Choice: r.Choice}
		moves, err := u.cfg.Conflict(ctx, conflict)
		if err != nil {
			return false, err
		}
		return moves, s.commit(ctx)
	})
}

// OnAttach adds a login to an account, without proof.
func (u *loginsUD) OnAttach(ctx context.Context, c auth.LoginChange) (auth.LoginList, error) {
	if c.Subject == "" || strings.ContainsRune(c.Issuer+c.Subject, 0) {
		return auth.LoginList{}, refused(wire.CodeValue, "a login needs a subject, and cannot contain NUL")
	}

	a, err := u.managedAccount(ctx, c)
	if err != nil {
		return auth.LoginList{}, err
	}
	if err := u.accounts.checkIssuer(ctx, c.Issuer); err != nil {
		return auth.LoginList{}, err
	}

	never := func(*account) (bool, error) { return false, nil }
	return u.link(ctx, a, Subject{Issuer: c.Issuer, Name: c.Subject}, never)
}

// moveRule decides whether a login may be taken from the account that has it.
type moveRule func(other *account) (bool, error)

// link makes a login lead to an account. It starts again if another session changes the login meanwhile.
func (u *loginsUD) link(ctx context.Context, a *account, who Subject, mayMove moveRule) (auth.LoginList, error) {
	for range updateTries {
		other, row, err := u.rows.find(ctx, who)
		if err != nil {
			return auth.LoginList{}, fmt.Errorf("accounts: link to %s: %w", a.id, err)
		}

		list, err := u.list(ctx, a)
		if err != nil || (other != nil && other.id == a.id) {
			return list, err
		}
		if len(list.External) >= maxLogins {
			text := fmt.Sprintf("an account has at most %d external logins", maxLogins)
			return auth.LoginList{}, refused(wire.CodeDenied, text)
		}

		var from do.ID
		if other == nil {
			if err := u.accounts.checkFormerOwners(ctx, who, a.id); err != nil {
				return auth.LoginList{}, err
			}
			row.ID, err = u.rows.add(ctx, who, a)
		} else {
			move, refusal := mayMove(other)
			if refusal != nil {
				return auth.LoginList{}, refusal
			}
			if !move {
				return auth.LoginList{}, errLoginTaken()
			}

			from = other.id
			err = u.rows.move(ctx, row, other, a)
		}
		if lostRace(err) {
			continue
		}

		if err == nil {
			err = u.confirmLink(ctx, a, row.ID)
		}
		if err != nil {
			return auth.LoginList{}, fmt.Errorf("accounts: link to %s: %w", a.id, err)
		}

		u.accounts.log.Info("accounts: linked a login", "do", a.id, "issuer", who.Issuer, "from", from)
		return u.list(ctx, a)
	}
	return auth.LoginList{}, errLoginBusy()
}

// confirmLink writes an account that has got a login. So an expiry that has seen the account without the login fails
// its compare-and-set. If a deletion came first, it may have missed the row, which is removed here.
func (u *loginsUD) confirmLink(ctx context.Context, a *account, row do.ID) error {
	err := u.accounts.update(ctx, a, func() error {
		if a.isBeingDeleted() {
			return refused(wire.CodeNoObject, "the account is being deleted")
		}
		return nil
	})
	if isMissing(err) {
		_ = u.repo.DeleteDisk(ctx, row) // otherwise the next use of the login removes it
	}
	return err
}

// OnUnlink removes a login from the session's account. It succeeds if the account does not have that login, so that
// it can be repeated.
func (u *loginsUD) OnUnlink(ctx context.Context, r auth.UnlinkRequest) (auth.LoginList, error) {
	a, err := u.ownAccount(ctx, r.Password)
	if err != nil {
		return auth.LoginList{}, err
	}

	err = u.unlink(ctx, a, Subject{Issuer: r.Issuer, Name: r.Subject}, func(last bool) error {
		hasGuestToken := a.isGuest() && lastUsedToken(a) != presentedToken{}
		if last && !hasGuestToken {
			return refused(wire.CodeDenied, "this is the account's last login: add another one first")
		}

		mute, err := u.accounts.muteOf(ctx, a)
		if mute != nil { // the login could begin a new account
			return refused(wire.CodeDenied, mute.MuteText())
		}
		return err
	})
	if err != nil {
		return auth.LoginList{}, err
	}
	return u.list(ctx, a)
}

// OnDetach removes a login from an account, and locks out whoever has used it.
func (u *loginsUD) OnDetach(ctx context.Context, c auth.LoginChange) (auth.LoginList, error) {
	s := u.accounts
	a, err := u.managedAccount(ctx, c)
	if err != nil {
		return auth.LoginList{}, err
	}

	var found, keepTokens bool
	lockOut := func() error {
		err := s.update(ctx, a, func() error {
			if !keepTokens {
				a.tokens = nil
				s.postponeExpiry(a)
			}
			return nil
		})
		return errors.Join(err, s.kick(a, "a login of the account was removed"))
	}

	// The first lockOut is for a process that dies after the removal, and the second for a login between the two.
	err = u.unlink(ctx, a, Subject{Issuer: c.Issuer, Name: c.Subject}, func(last bool) error {
		found = true
		keepTokens = last && a.identity().IsGuest()
		return lockOut()
	})
	if err == nil && found {
		err = lockOut()
	}
	if err != nil {
		return auth.LoginList{}, err
	}
	return u.list(ctx, a)
}

// unlink removes a login, if the account has it and prepare succeeds. last says that the account has neither another
// external login nor a password.
func (u *loginsUD) unlink(ctx context.Context, a *account, who Subject, prepare func(last bool) error) error {
	// Otherwise two calls could each remove the last login but one.
	if err := u.accounts.locks.lock(ctx, a.id); err != nil {
		return err
	}
	defer u.accounts.locks.unlock(a.id)

	rows, err := u.rows.of(ctx, a)
	if err != nil {
		return fmt.Errorf("accounts: unlink from %s: %w", a.id, err)
	}
	i := slices.IndexFunc(rows, func(row loginRow) bool {
		return row.Object.Issuer == who.Issuer && row.Object.Subject == who.Name
	})
	if i < 0 {
		return nil
	}

	if err := prepare(len(rows) == 1 && !u.accounts.hasPassword(a)); err != nil {
		return err
	}
	if err := u.rows.unlink(ctx, rows[i], a); err != nil {
		return fmt.Errorf("accounts: unlink from %s: %w", a.id, err)
	}

	u.accounts.log.Info("accounts: unlinked a login", "do", a.id, "issuer", who.Issuer)
	return nil
}

// canSignUp reports whether SignUp may give an existing account a name and a password.
func (s *service) canSignUp(a *account) bool {
	linking := s.logins != nil && s.logins.cfg.Linking
	return a.identity().IsGuest() || (linking && strings.HasPrefix(a.name, "~"))
}

// accountOfSubject returns the account that an external login leads to, and creates it at the first login.
func (s *service) accountOfSubject(ctx context.Context, who Subject) (*account, error) {
	if s.logins != nil {
		return s.logins.rows.findOrCreate(ctx, who)
	}

	linked, err := s.linkedTo(ctx, who)
	if linked != nil || err != nil {
		return linked, err
	}
	return s.accountNamedBy(ctx, who)
}

// leadsTo reports whether an external login is one of an account's.
func (s *service) leadsTo(ctx context.Context, who Subject, a *account) (bool, error) {
	if s.logins == nil {
		linked, err := s.linkedTo(ctx, who)
		if linked == nil {
			return who.key() == a.name, err
		}
		return linked.id == a.id, nil
	}

	found, _, err := s.logins.rows.find(ctx, who)
	return found != nil && found.id == a.id, err
}
