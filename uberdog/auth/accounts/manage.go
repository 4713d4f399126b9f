package accounts

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/stored/accountrow"
	"github.com/otpd/otpd/internal/stored/sanctions"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/wire"
)

// Agents do not pass these calls on, so their caller is a process of the cluster. They are not limited like the attempts of players.

// OnCreateAccount makes an account without logging in.
func (s *service) OnCreateAccount(ctx context.Context, n auth.NewAccount) (auth.Identity, error) {
	if s.cfg.NoPasswords {
		return auth.Identity{}, errNoPasswords()
	}
	a, err := s.namedAccount(n.Login.Name)
	if err != nil {
		return auth.Identity{}, err
	}
	a.roles = distinct(n.Roles)
	if err := s.hash(ctx, s.caller(ctx).Channel, n.Login.Password, &a.hash); err != nil {
		return auth.Identity{}, err
	}
	if err := s.store.create(ctx, a); errors.Is(err, wire.CodeUnique) {
		return auth.Identity{}, nameTaken()
	} else if err != nil {
		return auth.Identity{}, fmt.Errorf("accounts: create %s: %w", a.displayName(), err)
	}
	s.counts.registered.Add(1)
	return a.identity(), nil
}

func errNoPasswords() error { return refused(wire.CodeDenied, "password login is disabled") }

// namedAccount checks a name, and returns an account that has only that.
func (s *service) namedAccount(typed string) (*account, error) {
	name, err := accountrow.Spelled(typed)
	if err != nil {
		return nil, err
	}
	a := &account{name: accountrow.Key(name), created: s.stamp()}
	if a.name != name {
		a.label = name
	}
	return a, nil
}

// OnSetPassword replaces a password. Whoever had the old one loses the account: its tokens and sessions end.
func (s *service) OnSetPassword(ctx context.Context, l auth.Login) (auth.Identity, error) {
	if s.cfg.NoPasswords {
		return auth.Identity{}, errNoPasswords()
	}
	a, err := s.accountByName(ctx, l.Name)
	if err != nil {
		return auth.Identity{}, err
	}
	if _, err := accountrow.Spelled(a.displayName()); err != nil {
		return auth.Identity{}, refused(wire.CodeDenied, "guests and accounts of external logins cannot log in with a password")
	}
	var hash string
	if err := s.hash(ctx, s.caller(ctx).Channel, l.Password, &hash); err != nil {
		return auth.Identity{}, err
	}
	err = s.update(ctx, a, func() error {
		a.hash, a.tokens = hash, nil
		return nil
	})
	if err != nil {
		return auth.Identity{}, fmt.Errorf("accounts: set the password of %s: %w", a.id, err)
	}
	s.names.Reset(a.name)
	return a.identity(), s.kick(a, passwordChanged)
}

// OnBan bans an account and ends its sessions.
func (s *service) OnBan(ctx context.Context, b auth.BanRequest) (auth.Identity, error) {
	a, by, err := s.moderated(ctx, b.Name, "ban")
	if err != nil {
		return auth.Identity{}, err
	}
	if b.For < 0 || strings.ContainsRune(b.Reason, 0) { // PostgreSQL cannot store it
		return auth.Identity{}, refused(wire.CodeValue, "a ban cannot end in the past, and its reason cannot contain NUL")
	}
	ban := accountrow.Ban{Reason: b.Reason}
	if b.For > 0 {
		ban.Until = s.now().Add(b.For).Add(time.Second - 1).Truncate(time.Second)
	}

	if a.isBeingDeleted() { // another reason would call the deletion off
		goesOn, err := s.deletionGoesOn(ctx, a.id)
		if err != nil {
			return auth.Identity{}, fmt.Errorf("accounts: ban %s: %w", a.id, err)
		}
		if goesOn {
			return s.banStays(a, by, "the account is being deleted: to call that off, call Unban first")
		}
	}

	mayShorten := s.caller(ctx).Channel.ID.Partition() == accountrow.OperatorPartition && by.process
	if err := s.impose(ctx, a, ban, mayShorten); err != nil {
		return auth.Identity{}, fmt.Errorf("accounts: ban %s: %w", a.id, err)
	}
	if ban.EndsBefore(a.ban) {
		return s.banStays(a, by, "the account has a longer ban, which stays: to shorten it, call Unban first")
	}

	s.log.Info("accounts: ban", "do", a.id, "name", a.displayName(), "for", b.For, "by", by.Name)
	return a.identity(), nil
}

// banStays answers a call that has not shortened or lifted a ban. A player is refused. A process only gets a warning in
// the log, because an error would undo a handler that merely wants the account banned, or its other roles set.
func (s *service) banStays(a *account, by operator, text string) (auth.Identity, error) {
	if !by.process {
		return auth.Identity{}, refused(wire.CodeConflict, text)
	}

	s.log.Warn("accounts: "+text, "do", a.id, "name", a.displayName())
	return a.identity(), nil
}

// impose stores a ban before it ends the sessions. A login that is under way either finds the ban, or has become the holder and is ended.
// A ban that ends later stays, unless mayShorten is set.
func (s *service) impose(ctx context.Context, a *account, ban accountrow.Ban, mayShorten bool) error {
	err := s.update(ctx, a, func() error {
		if ban.Reason == accountrow.BeingDeleted {
			if err := s.keepBan(ctx, a); err != nil {
				return err
			}
		}

		if mayShorten || !a.identity().Has(auth.RoleBanned) || !ban.EndsBefore(a.ban) {
			a.roles, a.ban = distinct(append(slices.Clip(a.roles), auth.RoleBanned)), ban
		}
		return nil
	})
	if err != nil {
		return err
	}
	return s.kick(a, a.ban.Message())
}

func distinct(roles []string) []string { return slices.Compact(slices.Sorted(slices.Values(roles))) }

// OnUnban lifts a ban.
func (s *service) OnUnban(ctx context.Context, name string) (auth.Identity, error) {
	a, by, err := s.moderated(ctx, name, "unban")
	if err != nil {
		return auth.Identity{}, err
	}

	// An account has a kept ban if its deletion was not finished, or was undone by a restore.
	if _, err := s.sanctions(ctx, sanctions.Request{Op: sanctions.Unban, Account: a.id}); err != nil {
		return auth.Identity{}, fmt.Errorf("accounts: unban %s: %w", a.id, err)
	}

	err = s.update(ctx, a, func() error {
		a.roles = slices.DeleteFunc(slices.Clone(a.roles), func(r string) bool { return r == auth.RoleBanned })
		return nil
	})
	if err == nil {
		err = s.callOffDeletion(ctx, a.id)
	}
	if err != nil {
		return auth.Identity{}, fmt.Errorf("accounts: unban %s: %w", a.id, err)
	}
	s.log.Info("accounts: unban", "do", a.id, "name", a.displayName(), "by", by.Name)
	return a.identity(), nil
}

// OnDeleteAccount bans an account, waits for its sessions to end, and deletes its belongings. The account goes last, so that the call can
// be repeated after any failure.
func (u *AuthUD) OnDeleteAccount(ctx context.Context, id do.ID) (auth.Identity, error) {
	a, err := u.store.byID(ctx, id)
	if err == nil {
		err = u.deleteAccount(ctx, a, hookPatience)
	}
	if err != nil {
		return auth.Identity{}, fmt.Errorf("accounts: delete %s: %w", id, err)
	}
	return a.identity(), nil
}

func (u *AuthUD) awaitOffline(ctx context.Context, account do.ID) error {
	for pause := firstLook; ; pause = lookPauses.Next(pause) {
		offline, err := u.repo.Offline(ctx, account)
		if err != nil || len(offline) > 0 {
			return err
		}
		if err := u.sleep(ctx, pause); err != nil {
			return err
		}
	}
}

// endObjects takes objects out of the world while their rows are there: what an OnDelete stores may be found only through those. A State
// answers GetAll after the last handler in another process. The time is limited, so that thousands of rows leave some for their deletion.
func (u *AuthUD) endObjects(ctx context.Context, ids []do.ID) {
	for end := u.now().Add(agentTime); len(ids) > 0 && u.now().Before(end); ids = ids[1:] { // errors show when they are deleted
		// The session has ended, but its avatar may still be waiting for OnBeforeLeave.
		owner, _ := u.repo.OwnerOf(ctx, ids[0])
		_, _ = u.repo.Request(ctx, do.ObjectChannel(ids[0]), func(c uint32) wire.Body {
			return &wire.DeleteRAM{Context: c, DO: ids[0], Logout: owner.Kind == do.KindSession}
		})
		_, _ = u.repo.Request(ctx, do.ObjectChannel(ids[0]), func(c uint32) wire.Body { return &wire.GetAll{Context: c, DO: ids[0]} })
	}
}

// deleteObject takes an object out of the world, and then deletes its row. Its State holds that back until the object's last writes are done.
// A persistent object takes the rows below it along only if it is deleted from memory, so it is activated for that, without an AI.
func (u *AuthUD) deleteObject(ctx context.Context, id do.ID) (err error) {
	places := u.repo.Schema().Traits().Persistent
	ask := func(body func(uint32) wire.Body) { _, err = u.repo.Request(ctx, do.ObjectChannel(id), body) }
	if places {
		ask(func(c uint32) wire.Body { return &wire.Activate{Context: c, DO: id, Class: wire.AnyClass} })
	}
	if err == nil || errors.Is(err, wire.CodeActive) {
		ask(func(c uint32) wire.Body { return &wire.DeleteRAM{Context: c, DO: id, Erase: places} })
	}
	if err == nil && places { // the account must not go first
		ask(func(c uint32) wire.Body { return &wire.AwaitRows{Context: c, DO: id} })
	}
	if err == nil || errors.Is(err, wire.CodeNoObject) {
		err = u.repo.DeleteDisk(ctx, id)
	}
	if errors.Is(err, wire.CodeNoObject) {
		return nil
	}
	return err
}
