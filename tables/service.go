package tables

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/internal/operator/sheet"
	"github.com/otpd/otpd/internal/operator/tablestore"
	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/internal/web/devlink"
	"github.com/otpd/otpd/wire"
)

// service is a table as its registry has it. Package ai loads and starts it, and migrate plan checks it.
type service[K Key, T any] struct{ table *Table[K, T] }

const (
	// followEvery is how often a process reads the history, in case it has missed an announcement.
	followEvery = 30 * time.Second
	// loadAgain is the pause before a start asks the database again.
	loadAgain = 500 * time.Millisecond
)

func (s service[K, T]) Name() string { return s.table.name }

func (s service[K, T]) Check(packed []byte) (*sheet.Sheet, error) {
	c, err := s.table.unpack(packed)
	if err != nil {
		return nil, err
	}
	return c.sheet, nil
}

// Load gives a repository the table. It waits for the database, since the shipped file may have outdated prices.
func (s service[K, T]) Load(ctx context.Context, r *ai.Repository, log *slog.Logger) error {
	shipped, _ := s.table.shipped() // Register has checked it
	core := aicore.Of(r)
	k := &keeper[K, T]{
		table: s.table, repo: r, core: core, shelf: shelfOf(core), log: log.With("table", s.table.name),
		versions: []loaded[K, T]{{content: shipped}}, unusable: map[string]error{},
	}
	k.shelf.index[s.table] = len(k.shelf.keepers)
	k.shelf.keepers = append(k.shelf.keepers, k)

	for told := false; ; told = true {
		err := k.loadFirst(ctx)
		if err == nil {
			return nil
		}
		if !wire.HasCode(err, func(c wire.Code) bool { return c.Temporary() || c.OutcomeUnknown() }) {
			return fmt.Errorf("table %s: %w", s.table.name, err)
		}

		if !told {
			k.log.Warn("tables: the game waits for the database, which has the table's versions", "err", err)
		}
		if err := r.Sleep(ctx, loadAgain); err != nil {
			return err
		}
	}
}

// loadFirst is the first refresh. It also deals with a shipped file that has changed since the last push.
func (k *keeper[K, T]) loadFirst(ctx context.Context) error {
	err := k.refresh(ctx)
	if err != nil && !isUnusable(err) {
		return err
	}

	shipped, _ := k.table.shipped()
	sum := shipped.sheet.Sum()
	edited := slices.ContainsFunc(k.versions, func(v loaded[K, T]) bool { return v.Number != 0 && v.Shipped != sum })

	if devlink.Active() && (edited || err != nil) {
		return k.returnToFile(ctx)
	}
	if v := k.inForce(); err == nil && v.Number != 0 && v.Shipped != sum {
		k.log.Info("tables: the game's file has changed, but a pushed version stays in force; "+
			"use otpd table push to apply the file", "version", v.Number)
	}
	for _, v := range k.versions {
		if deviation := v.sheet.Deviation(); deviation != "" && v.Number != 0 {
			k.log.Info("tables: a pushed version has other columns: "+deviation, "version", v.Number)
		}
	}
	return err
}

// returnToFile takes back all pushed versions, so that a developer sees the file that was just saved.
func (k *keeper[K, T]) returnToFile(ctx context.Context) error {
	store, h, err := k.history(ctx)
	if err != nil {
		return err
	}
	if err := store.Save(ctx, h.Without(func(tablestore.Version) bool { return true })); err != nil {
		return err
	}

	k.log.Info("tables: otpd dev has taken back the pushed versions, because the game's file or struct has changed")
	return k.refresh(ctx)
}

// Refresh catches up with the pushes of the time in which the process has waited for its role.
func (s service[K, T]) Refresh(ctx context.Context, r *ai.Repository) {
	k, _ := s.table.keeperIn(r)
	k.noteTrouble(k.refresh(ctx))
}

// Begin has the repository follow the table's versions, and serve them unless it is a guest.
func (s service[K, T]) Begin(r *ai.Repository, guest bool) error {
	k, _ := s.table.keeperIn(r)
	if !guest {
		k.server = &server[K, T]{keeper: k, exchanges: map[uint64]*exchange{}}
		if err := r.Serve(tablestore.ID(s.table.name), k.server); err != nil {
			return fmt.Errorf("table %s: %w", s.table.name, err)
		}
	}

	// The first refresh covers the time before the UberDOG got announcements. It also has clients check their pages,
	// since this release may ship another file.
	k.follow()
	k.core.Timers.Add(k.core.Now()+int64(followEvery), int64(followEvery), k.follow)
	return nil
}
