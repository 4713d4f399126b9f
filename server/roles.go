package server

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/web/devlink"
)

// role is a Game as one loop runs it.
type role struct {
	Game
	classes *do.Registry // its own, because behaviours keep the repository
	several bool         // the program has other roles, so logs, errors and metrics name this one
	wrapper pageWrapper  // that of the program, or nil
}

// roles checks all roles of the program, and returns those in a list with commas. An empty list means all.
func (g Game) roles(list string) ([]role, error) {
	var all []role
	var names []string
	for i, game := range append([]Game{g}, g.OtherRoles...) {
		r, name := role{Game: game, several: len(g.OtherRoles) > 0}, cmp.Or(game.AI.Role, game.Name)
		r.wrapper = g.WrapPage
		var err error
		switch r.classes, err = game.registry(); {
		case err != nil || i == 0:
		case slices.Contains(names, name):
			err = fmt.Errorf("two games have this role: give each its own Name: %w", ErrConfig)
		case game.Page != nil || game.Flags != nil || game.OtherRoles != nil:
			err = fmt.Errorf("a Game in OtherRoles cannot have Page, Flags or OtherRoles: give them to the first one: %w", ErrConfig)
		case !bytes.Equal(r.classes.Schema().Text(), all[0].classes.Schema().Text()):
			err = fmt.Errorf("its Classes differ from those of %s: register the same classes and steps in the same order: %w", names[0], ErrConfig)
		}
		if err != nil {
			return nil, r.named(err)
		}
		all, names = append(all, r), append(names, name)
	}
	chosen := strings.Fields(strings.ReplaceAll(list, ",", " "))
	for _, name := range chosen {
		if !slices.Contains(names, name) {
			return nil, fmt.Errorf("--ai-roles: %q is not a role of this program, which has %s: %w", name, strings.Join(names, ", "), ErrConfig)
		}
	}
	return slices.DeleteFunc(all, func(r role) bool {
		return len(chosen) > 0 && !slices.Contains(chosen, cmp.Or(r.AI.Role, r.Name))
	}), nil
}

// named says which of several roles an error is about. err may be nil.
func (r role) named(err error) error {
	if err == nil || !r.several {
		return err
	}
	return fmt.Errorf("role %q: %w", cmp.Or(r.AI.Role, r.Name), err)
}

// measured is an ai.Measured made of a function.
type measured func() []ai.Metric

func (m measured) Metrics() []ai.Metric { return m() }

// metrics returns those of the role's repository.
func (r role) metrics(repo *ai.Repository) measured {
	return func() []ai.Metric {
		all := repo.Metrics()
		for i := 0; r.several && i < len(all); i++ {
			all[i].Labels = append(all[i].Labels, "role", cmp.Or(r.AI.Role, r.Name))
		}
		return all
	}
}

// runRoles runs some roles until ctx ends, or one of them does. It calls ready each time that one begins to serve, with the metrics of all
// that do, and with whether that is all of them.
func runRoles(ctx context.Context, roles []role, at ai.Config, ready func(m ai.Measured, all bool)) error {
	if wrapper := roles[0].wrapper; wrapper != nil && devlink.Active() {
		page, err := devlink.ServePage(wrapper.around)
		if err != nil {
			return err
		}
		defer page.Close()
	}

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	errs, serving := make([]error, len(roles)), make([]atomic.Value, len(roles))
	joint := measured(func() (all []ai.Metric) {
		for i := range serving {
			if m, ok := serving[i].Load().(ai.Measured); ok {
				all = append(all, m.Metrics()...)
			}
		}
		slices.SortStableFunc(all, func(a, b ai.Metric) int { return cmp.Compare(a.Name, b.Name) })
		return all
	})
	var count atomic.Int64
	together(ctx, len(roles), func(i int) {
		defer cancel()
		errs[i] = roles[i].named(roles[i].run(ctx, at, func(m ai.Measured) {
			serving[i].Store(m)
			ready(joint, count.Add(1) == int64(len(roles)))
		}))
	})
	return errors.Join(errs...)
}

// together calls f with 0 to n-1 at the same time, and waits for all. In a test's world they take turns, so a seed gives the same run.
func together(ctx context.Context, n int, f func(i int)) {
	if world, ok := repository.HostOf(ctx).(interface{ Together(int, func(int)) }); ok && n > 1 {
		world.Together(n, f)
		return
	}
	var others sync.WaitGroup
	defer others.Wait()
	for i := 1; i < n; i++ {
		others.Go(func() { f(i) })
	}
	f(0)
}
