package accounts

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/admin"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/operator/belongings"
	"github.com/otpd/otpd/wire"
)

// A restore of things locks nobody out. Its transactions compare what they replace, and it plans again after a refusal.

const (
	restoreZonesAction  = "zones restore"
	restoreObjectAction = "object restore"
)

func (s *Service) restoreThings(r *admin.Request) (any, error) {
	var asked api.RestoreThingsRequest
	if err := r.Decode(&asked); err != nil {
		return nil, err
	}
	if asked.KeepLogins || asked.Rename != "" {
		return nil, admin.Errorf(http.StatusBadRequest, "keep_logins and rename are only for the restore of an account")
	}

	r, cancel := r.ForBelongings()
	defer cancel()
	w, err := r.World()
	if err != nil {
		return nil, err
	}
	source, err := belongings.ReadThings(w.Schema, &asked.From)
	if err != nil {
		return nil, admin.Errorf(http.StatusBadRequest, "the source cannot be used: %v", err)
	}

	x := &restore{service: s, Request: r, RestoreOptions: asked.RestoreOptions, w: w, source: source}
	if err := x.prepare(); err != nil {
		return nil, err
	}
	plan, err := x.firstPlan()
	if err != nil {
		return nil, err
	}

	report := x.report(plan)
	if asked.DryRun {
		return report, nil
	}

	change := changeOfThings(&asked.From)
	change.New = x.logged(&report)
	err = r.Audit(change, func(c *admin.Change) error {
		err := x.putBack(plan, &report)
		c.New = x.logged(&report)
		if err == nil && len(x.logged(&report).ids()) == 0 && len(plan.Changes) == 0 {
			return admin.ErrAlreadySo
		}
		return err
	})
	return report, err
}

// changeOfThings files a restore under the parent of its zones, or under its first thing.
func changeOfThings(from *api.SavedThings) admin.Change {
	if zones := slices.Sorted(maps.Keys(from.Zones)); from.WholeZones {
		parent, _, _ := strings.Cut(zones[0], "/")
		return admin.Change{Action: restoreZonesAction, Target: parent, Old: zones}
	}
	return admin.Change{Action: restoreObjectAction, Target: from.Objects[0].ID}
}

// putBack commits a plan, and keeps its report up to date. Once a transaction has been committed the report stands, and
// a new plan only serves to finish it: no thing is restored twice, and none that the report does not list.
func (x *restore) putBack(plan *belongings.Plan, report *api.Restoration) error {
	left := map[do.ID]bool{}
	done := 0

	err := x.untilFresh(func() (err error) {
		if plan == nil {
			plan, err = x.plan()
			if err != nil {
				return err
			}
		}
		defer func() { plan = nil }()

		if done == 0 {
			*report = x.report(plan)
			if err := x.check(report); err != nil {
				return err
			}
			clear(left)
			for _, c := range plan.Changes {
				left[c.Row().ID] = true
			}
		}

		changes := slices.DeleteFunc(plan.Changes, func(c belongings.Change) bool { return !left[c.Row().ID] })
		for batch := range slices.Chunk(changes, plan.Batch) {
			if err := x.w.Commit(batch); err != nil {
				return err
			}
			done += len(batch)
			for _, c := range batch {
				delete(left, c.Row().ID)
			}
		}
		return nil
	})

	if err != nil && (done > 0 || admin.OutcomeOf(err) == api.OutcomeUnknown) {
		return fmt.Errorf("%w: at least %d of %d rows were restored, so look at a new preview, "+
			"and repeat this with --force: %s", wire.CodeUnknown, done, done+len(left), err.Error())
	}
	report.Restored = err == nil
	return err
}
