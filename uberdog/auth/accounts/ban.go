package accounts

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/otpd/otpd/internal/accountrow"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/wire"
)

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
	if err := s.impose(ctx, a, ban); err != nil {
		return auth.Identity{}, fmt.Errorf("accounts: ban %s: %w", a.id, err)
	}
	s.log.Info("accounts: ban", "do", a.id, "name", a.displayName(), "for", b.For, "by", by.Name)
	return a.identity(), nil
}

// impose stores a ban before it ends the sessions. A login that is under way either finds the ban, or has become the holder and is ended.
func (s *service) impose(ctx context.Context, a *account, ban accountrow.Ban) error {
	err := s.update(ctx, a, func() error {
		a.roles, a.ban = distinct(append(slices.Clip(a.roles), auth.RoleBanned)), ban
		return nil
	})
	if err != nil {
		return err
	}
	return s.kick(a, ban.Message())
}

func distinct(roles []string) []string { return slices.Compact(slices.Sorted(slices.Values(roles))) }

// OnUnban lifts a ban.
func (s *service) OnUnban(ctx context.Context, name string) (auth.Identity, error) {
	a, by, err := s.moderated(ctx, name, "unban")
	if err != nil {
		return auth.Identity{}, err
	}
	err = s.update(ctx, a, func() error {
		a.roles = slices.DeleteFunc(slices.Clone(a.roles), func(r string) bool { return r == auth.RoleBanned })
		return nil
	})
	if err != nil {
		return auth.Identity{}, fmt.Errorf("accounts: unban %s: %w", a.id, err)
	}
	s.log.Info("accounts: unban", "do", a.id, "name", a.displayName(), "by", by.Name)
	return a.identity(), nil
}
