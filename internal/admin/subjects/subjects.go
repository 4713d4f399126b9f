// Package subjects puts the admin API together from package admin and the packages on top of it.
package subjects

import (
	"slices"

	"github.com/otpd/otpd/internal/admin"
	"github.com/otpd/otpd/internal/admin/accounts"
	"github.com/otpd/otpd/internal/admin/gifts"
	"github.com/otpd/otpd/internal/admin/history"
	"github.com/otpd/otpd/internal/admin/leaderboards"
	"github.com/otpd/otpd/internal/admin/moderation"
	"github.com/otpd/otpd/internal/admin/tables"
)

// API is the whole admin API of one daemon.
type API struct {
	*admin.Server
	History    *history.Service
	Moderation *moderation.Service
	accounts   *accounts.Service
}

// New returns an API, which the caller closes.
func New(cfg admin.Config) *API {
	server := admin.New(cfg)
	a := &API{Server: server, History: history.New(server), Moderation: moderation.New(server)}
	a.accounts = accounts.New(server, a.Moderation)

	server.Add(a.added()...)
	a.History.Start()
	server.Go(a.accounts.RepeatDeletions)
	server.Go(a.accounts.LogSkippedHooks)
	return a
}

// added returns the subjects that package admin does not have itself.
func (a *API) added() []admin.Subject {
	return slices.Concat(
		a.accounts.Subjects(),
		a.Moderation.Subjects(),
		[]admin.Subject{gifts.Subject(), leaderboards.Subject(), tables.Subject()},
		a.History.Subjects(),
	)
}

// Table returns all routes, for the reference. Their handlers belong to no daemon, and must not be called.
func Table() []admin.Subject {
	var none API
	return append(none.Subjects(), none.added()...)
}
