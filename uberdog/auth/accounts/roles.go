package accounts

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/stored/accountrow"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/wire"
)

// Of reads an account from the database. Handlers use it to check what their caller may do.
//
//	who, err := accounts.Of(ctx, repo, uberdog.CallerOf(ctx).Account)
//	if err != nil || !who.Has(auth.RoleModerator) { ... }
func Of(ctx context.Context, r *ai.Repository, account do.ID) (auth.Identity, error) {
	a, err := (&accountRows{r: r}).byID(ctx, account)
	if err != nil {
		return auth.Identity{}, fmt.Errorf("accounts: account %s: %w", account, err)
	}
	return a.identity(), nil
}

// Named is [Of] for a name, as a player would type it at the login. If no account has it, the error has the code NoObject.
func Named(ctx context.Context, r *ai.Repository, name string) (auth.Identity, error) {
	a, err := findByName(ctx, (&accountRows{r: r}).byName, name)
	if err != nil {
		return auth.Identity{}, err
	}
	return a.identity(), nil
}

// operator is a caller that may change other accounts: a process of the cluster, or a session whose account has a role.
type operator struct {
	process bool
	auth.Identity
}

// requireRole checks that the caller is a process, or has one of the roles at this moment.
func (s *service) requireRole(ctx context.Context, roles ...string) (operator, error) {
	if s.caller(ctx).Channel.Kind != do.KindSession {
		return operator{process: true}, nil
	}
	a, err := s.callersAccount(ctx)
	if err != nil {
		return operator{}, err
	}
	if !slices.ContainsFunc(roles, a.identity().Has) {
		return operator{}, refused(wire.CodeDenied, "this needs the role "+strings.Join(roles, " or "))
	}
	return operator{Identity: a.identity()}, nil
}

// accountByName finds an account by its name or its key.
func (s *service) accountByName(ctx context.Context, name string) (*account, error) {
	return findByName(ctx, s.store.byName, name)
}

func findByName(ctx context.Context, byKey func(context.Context, string) (*account, error), name string) (*account, error) {
	key, ok := accountrow.Find(name)
	if !ok {
		return nil, refused(wire.CodeNoObject, "no account has that name")
	}
	a, err := byKey(ctx, key)
	switch {
	case errors.Is(err, wire.CodeNoObject):
		return nil, refused(wire.CodeNoObject, "no account has that name")
	case err != nil:
		return nil, fmt.Errorf("accounts: find %q: %w", name, err)
	}
	return a, nil
}

// OnSetRoles replaces the roles of an account, but keeps its ban.
func (s *service) OnSetRoles(ctx context.Context, c auth.RoleChange) (auth.Identity, error) {
	by, err := s.requireRole(ctx, auth.RoleAdmin)
	if err != nil {
		return auth.Identity{}, err
	}
	a, err := s.accountByName(ctx, c.Name)
	if err != nil {
		return auth.Identity{}, err
	}

	onlyLiftsBan := false
	err = s.update(ctx, a, func() error {
		roles := slices.Clone(c.Roles)
		omitsBan := a.identity().Has(auth.RoleBanned) && !slices.Contains(roles, auth.RoleBanned)
		if omitsBan {
			roles = append(roles, auth.RoleBanned)
		}

		onlyLiftsBan = omitsBan && slices.Equal(distinct(roles), distinct(a.roles))
		a.roles = distinct(roles)
		return nil
	})
	if err != nil {
		return auth.Identity{}, fmt.Errorf("accounts: set roles of %s: %w", a.id, err)
	}
	if onlyLiftsBan {
		return s.banStays(a, by, "SetRoles does not lift a ban, so the account stays banned: call Unban")
	}

	s.log.Info("accounts: roles", "do", a.id, "name", a.displayName(), "roles", a.roles, "by", by.Name)
	return a.identity(), nil
}

// moderated returns an account that the caller may kick or ban, and the caller. Only admins can do that to an admin.
func (s *service) moderated(ctx context.Context, name, verb string) (*account, operator, error) {
	by, err := s.requireRole(ctx, auth.RoleModerator, auth.RoleAdmin)
	if err != nil {
		return nil, by, err
	}
	a, err := s.accountByName(ctx, name)
	if err != nil {
		return nil, by, err
	}
	if a.identity().Has(auth.RoleAdmin) && !by.process && !by.Has(auth.RoleAdmin) {
		return nil, by, refused(wire.CodeDenied, "only an admin can "+verb+" an admin")
	}
	return a, by, nil
}

// OnKick ends the sessions of an account.
func (s *service) OnKick(ctx context.Context, k auth.KickRequest) (auth.Identity, error) {
	a, by, err := s.moderated(ctx, k.Name, "kick")
	if err != nil {
		return auth.Identity{}, err
	}
	s.log.Info("accounts: kick", "do", a.id, "name", a.displayName(), "by", by.Name)
	return a.identity(), s.kick(a, k.Text)
}

// kick ends the sessions of an account, and its holder even if that is not bound yet.
func (s *service) kick(a *account, text string) error {
	err := s.sessions.kick(do.Account(a.id), wire.ReasonKicked, text)
	if err == nil && !a.holder.IsZero() {
		err = s.sessions.kick(do.Session(a.holder), wire.ReasonKicked, text)
	}
	return err
}
