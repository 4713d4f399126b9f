package accounts

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/admin"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/operator/belongings"
	"github.com/otpd/otpd/internal/rules/secret"
	"github.com/otpd/otpd/internal/stored/accountrow"
	"github.com/otpd/otpd/internal/sys/sleep"
	"github.com/otpd/otpd/wire"
)

// A restore bans the account for a few minutes, ends its sessions, and waits for their last writes. Then one
// transaction changes all rows, and lifts the ban. So an interruption leaves nothing but a ban that ends by itself.

func (s *Service) restoreSubject() admin.Subject {
	return admin.Subject{Title: "Restoring", Routes: []admin.Route{
		{
			Method: "POST", Path: "/accounts/{account}/restore", Role: api.RoleDeveloper, Handle: s.restoreAccount,
			Summary: "Restores an account and its belongings `from` an export. " +
				"With `dry_run` it only shows what would change.",
			MaxBody: maxRestoreBody,
		},
		{
			Method: "POST", Path: "/things/restore", Role: api.RoleDeveloper, Handle: s.restoreThings,
			Summary: "Put things back `from` a backup, by zone or id. With `dry_run` it only shows what would change.",
			MaxBody: maxRestoreBody,
		},
	}}
}

const (
	restoreAction = "account restore"
	// maxRestoreBody is the most bytes of a request to restore.
	maxRestoreBody = 64 << 20
	// restorePause is the time between two looks at what a restore waits for.
	restorePause = 50 * time.Millisecond
)

// restore is one request to restore an account, or some things.
type restore struct {
	service *Service

	*admin.Request
	api.RestoreOptions
	w      *belongings.World
	id     do.ID // of the account; zero for things
	source *belongings.Source
	digest string // stands for the source in the audit log

	earlier []earlierRestore
}

// restoreEntry is what the audit log keeps of a restore. It has no values, which a later deletion could not erase.
type restoreEntry struct {
	Account string               `json:"account,omitempty"`
	Source  string               `json:"source"`
	Sums    map[string]float64   `json:"sums,omitempty"`
	Objects map[api.Fate][]do.ID `json:"objects,omitempty"`
}

func (s *Service) restoreAccount(r *admin.Request) (any, error) {
	var asked api.RestoreRequest
	if err := r.Decode(&asked); err != nil {
		return nil, err
	}

	r, cancel := r.ForBelongings()
	defer cancel()
	x, err := s.newRestore(r, &asked)
	if err != nil {
		return nil, err
	}

	plan, err := x.firstPlan()
	if err != nil {
		return nil, err
	}

	report := x.report(plan)
	present := admin.SeenCode(report.Name, report.Deleted, report.Objects, report.Warnings)
	if asked.DryRun {
		report.Seen = present
		return report, nil
	}

	change := admin.Change{Action: restoreAction, Target: report.Name, New: x.logged(&report)}
	err = r.Audit(change.Of(x.id), func(c *admin.Change) error {
		if err := admin.CheckSeen(asked.Seen, present, "the data of "+report.Name); err != nil {
			return fmt.Errorf("%w. If the player is online, ban the account first", err)
		}
		if err := x.check(&report); err != nil {
			return err
		}
		if err := x.carryOut(&report); err != nil {
			return x.giveUp(err)
		}
		c.New = x.logged(&report)
		return nil
	})
	return report, err
}

func (s *Service) newRestore(r *admin.Request, asked *api.RestoreRequest) (*restore, error) {
	if _, err := r.Server.AccountClass(r.Context()); err != nil {
		return nil, err
	}
	w, err := r.World()
	if err != nil {
		return nil, err
	}
	source, err := belongings.ReadSource(w.Schema, &asked.From)
	if err != nil {
		return nil, admin.Errorf(http.StatusBadRequest, "the export is damaged: %v", err)
	}

	x := &restore{
		service: s, Request: r, RestoreOptions: asked.RestoreOptions, w: w, id: source.Account.ID, source: source,
	}
	if err := x.checkPlayer(asked.From.Account.Name); err != nil {
		return nil, err
	}
	return x, x.prepare()
}

// prepare checks the source and the options.
func (x *restore) prepare() error {
	x.digest = x.source.Digest()
	for _, id := range x.source.Mentioned() {
		if uint16(id.Partition()) > x.Server.Partitions { // no State would answer
			return admin.Errorf(http.StatusBadRequest, "the source is of another world: this one cannot have %s", id)
		}
	}

	if err := x.readSkips(); err != nil {
		return err
	}
	return x.readSets()
}

// checkPlayer guards against the file of another player than the path names.
func (x *restore) checkPlayer(saved string) error {
	typed := strings.TrimSpace(x.Param("account"))
	typedKey, _ := accountrow.Find(typed)
	savedKey, _ := accountrow.Find(saved)
	if typedKey == savedKey || typed == x.id.String() || x.source.HasCharacter(typed) {
		return x.CheckSavedName(typed, x.id)
	}

	a, err := x.Account(typed)
	if admin.IsNotFound(err) || (err == nil && a.DoID != x.id) {
		return admin.Errorf(http.StatusConflict, "the export is that of %.60q, and not of %.60q", saved, typed)
	}
	return err
}

func (x *restore) readSkips() error {
	for i, text := range x.Skip {
		id, err := admin.ParseID(text)
		if err == nil {
			x.Skip[i] = id.String()
		} else if x.w.Schema.Class(text) == nil {
			return admin.Errorf(http.StatusBadRequest, "skip: %.60q is neither an id nor a class%s",
				text, admin.SimilarClass(x.w.Schema, text))
		}
	}
	return nil
}

func (x *restore) readSets() error {
	for _, text := range x.Set {
		target, typed, hasValue := strings.Cut(text, "=")
		object, name, _ := strings.Cut(target, ".")
		id, _ := admin.ParseID(object) // no object has the zero id
		i := slices.IndexFunc(x.source.Objects, func(s *belongings.Saved) bool { return s.ID == id })
		if i < 0 || !hasValue {
			return admin.Errorf(http.StatusBadRequest,
				"set: write ID.FIELD=VALUE, with the id of an object in the source")
		}

		saved := x.source.Objects[i]
		f, err := admin.FieldOf(saved.Class, name)
		if err != nil {
			return err
		}
		if !slices.Contains(belongings.StoredFields(saved.Class), f) {
			return admin.Errorf(http.StatusBadRequest, "set: %s is not stored", f)
		}

		value, err := admin.ParseValue(f, api.JSONOf(typed, f.Type.Kind() == fields.KindString))
		if err != nil {
			return err
		}
		saved.Replace(f, value)
	}
	return nil
}

// untilFresh repeats something while the objects that it has read keep changing.
func (x *restore) untilFresh(attempt func() error) error {
	for n := 1; ; n++ {
		err := attempt()
		if !belongings.IsStale(err) {
			return err
		}
		if n == admin.MaxAttempts {
			return admin.Errorf(http.StatusConflict, "the objects keep changing: try again, "+
				"or leave out the one that the game is busy with by --skip (%v)", err)
		}
		sleep.For(x.Context(), time.Duration(n)*restorePause)
	}
}

// present reads what belongs to the account now. A deleted one has nothing: what is left, the game wanted to keep.
func (x *restore) present() (*belongings.Set, error) {
	if err := x.service.flushRows(x.w); err != nil {
		return nil, err
	}

	a, err := x.Server.LoadAccount(x.Context(), x.id)
	if admin.IsNotFound(err) {
		return new(belongings.Set), nil
	}
	if err != nil {
		return nil, err
	}
	return x.service.belongings(x.Request, x.w, a)
}

// firstPlan makes the plan of the preview, and reads what its report needs.
func (x *restore) firstPlan() (plan *belongings.Plan, err error) {
	err = x.untilFresh(func() (err error) {
		plan, err = x.plan()
		return err
	})
	if err != nil {
		return nil, err
	}
	return plan, x.readEarlier(plan.Account.Old)
}

func (x *restore) plan() (*belongings.Plan, error) {
	if x.id.IsZero() {
		if err := x.service.flushRows(x.w); err != nil {
			return nil, err
		}
		return x.w.PlanThings(x.source, x.RestoreOptions)
	}

	present, err := x.present()
	if err != nil {
		return nil, err
	}
	return x.w.PlanRestore(x.source, present, x.RestoreOptions, x.Server.Director.Now())
}

// check returns why a restore cannot go on, or nil.
func (x *restore) check(report *api.Restoration) error {
	switch {
	case len(report.Obstacles) > 0:
		return admin.Errorf(http.StatusConflict, "nothing was restored: %s", report.Obstacles[0])
	case len(report.Warnings) > 0 && !x.Force:
		return admin.Errorf(http.StatusConflict, "nothing was restored without --force: %s", report.Warnings[0])
	}
	return nil
}

// carryOut restores the account, and replaces the preview by what it has done.
func (x *restore) carryOut(report *api.Restoration) error {
	if !report.Deleted {
		if err := x.lockOut(); err != nil {
			return err
		}
	}

	return x.untilFresh(func() error {
		plan, err := x.plan()
		if err != nil {
			return err
		}
		*report = x.report(plan)
		if err := x.check(report); err != nil {
			return err
		}

		if err := x.w.CommitRestore(plan); err != nil {
			return err
		}
		report.Restored = true
		x.Server.NoteName(report.ID, report.Name)
		return nil
	})
}

// changeAccountRow writes the account's row by compare-and-set, if it has one.
func (x *restore) changeAccountRow(change func(*belongings.Row) *belongings.Row) error {
	return x.untilFresh(func() error {
		row, err := x.w.Get(x.id)
		if row == nil {
			return err
		}
		return x.w.Commit([]belongings.Change{{Old: row, New: change(row)}})
	})
}

// lockOut bans the account, and waits until its sessions have ended and their objects have left the world. A login that
// is under way either finds the ban, or has become the holder and is ended.
func (x *restore) lockOut() error {
	now := x.Server.Director.Now()
	ban := accountrow.Ban{Reason: accountrow.BeingRestored, Until: now.Add(api.BelongingsTime + time.Minute)}
	sessions := []do.Channel{do.Account(x.id)}
	err := x.changeAccountRow(func(row *belongings.Row) *belongings.Row {
		if holder := row.Link("Holder"); !holder.IsZero() {
			sessions = append(sessions, do.Session(holder))
		}
		return belongings.Locked(row, now, ban)
	})
	if err != nil {
		return err
	}

	for end := time.Now().Add(admin.RequestTime); ; sleep.For(x.Context(), restorePause) {
		for _, to := range sessions {
			x.Bus().Send(to, &wire.Eject{Reason: wire.ReasonKicked, Text: "this account is being restored"})
		}

		list := x.Server.ListSessions(x.Request, admin.SessionQuery{Of: x.id})
		if list.Online+len(list.Silent) == 0 {
			return x.awaitLastWrites()
		}
		if time.Now().After(end) || x.Context().Err() != nil {
			return admin.Errorf(http.StatusServiceUnavailable, "the player may still be online: check otpd status")
		}
	}
}

// awaitLastWrites waits for the objects that leave with a session. A State answers GetAll about one that has left after
// its last handler, whose writes would otherwise overwrite the restore. One that stays is changed in memory.
func (x *restore) awaitLastWrites() error {
	present, err := x.present()
	if err != nil {
		return err
	}

	patience, cancel := context.WithTimeout(x.Context(), x.Server.Patience)
	defer cancel()
	errs := make([]error, len(present.Rows))
	admin.InLanes(x.Context(), len(present.Rows), func(i int) {
		for patient := true; patient; patient = sleep.For(patience, restorePause) {
			o, err := x.Entry(present.Rows[i].ID)
			if err != nil && !admin.IsNotFound(err) {
				errs[i] = err
			}
			if err != nil || o.Owner.Kind != do.KindSession {
				return
			}
		}
	})

	if i := slices.IndexFunc(errs, func(err error) bool { return err != nil }); i >= 0 {
		return errs[i]
	}
	return nil
}

// giveUp lets the player back in after a restore that has certainly failed, and says what to do after any other.
func (x *restore) giveUp(cause error) error {
	if admin.OutcomeOf(cause) == api.OutcomeUnknown {
		return fmt.Errorf("either everything was restored or nothing, so repeat this: %w", cause)
	}

	err := x.changeAccountRow(func(row *belongings.Row) *belongings.Row {
		return belongings.Unlocked(row, x.Server.Director.Now(), accountrow.BeingRestored)
	})
	if err != nil {
		return errors.Join(cause, errors.New("the account may stay banned for three minutes"))
	}
	return cause
}

// report describes a plan.
func (x *restore) report(plan *belongings.Plan) api.Restoration {
	report := api.Restoration{
		Logins: plan.Logins, Notes: plan.Notes, Warnings: plan.Losses, Obstacles: plan.Obstacles,
		Sums: x.sums(append([]belongings.Change{plan.Account}, plan.Changes...)),

		Messages: plan.Messages,
	}
	if !x.id.IsZero() {
		report.ID = x.id.String()
		report.Name = belongings.NameOf(plan.Account.New)
		report.Deleted = plan.Account.Old == nil
	}

	for _, it := range plan.Items {
		if it.Fate == api.FateSame && it.Why == "" {
			report.Same++
			continue
		}
		o := api.RestoredObject{
			Object: refOf(x.Request, it.Shown()), Fate: it.Fate, Why: it.Why, Changes: x.changesOf(it),
		}
		report.Objects = append(report.Objects, o)
	}

	x.warnOfRepetition(&report)
	return report
}

// changesOf lists the values that an object gets, or that are deleted with it.
func (x *restore) changesOf(it *belongings.Item) (changes []api.RestoredValue) {
	if it.New == it.Old || (it.New == nil && it.Old.Class.Name() == belongings.LoginClass) {
		return nil
	}
	blank := &belongings.Row{Class: it.Row().Class}
	old, next := cmp.Or(it.Old, blank), cmp.Or(it.New, blank)

	for _, f := range slices.DeleteFunc(belongings.Differing(old, next), secret.Is) {
		change := api.RestoredValue{Field: f.Name}
		if it.Old != nil {
			change.Old = admin.Show(x.Operator.Role, f, old.Value(f)).Value
		}
		if it.New != nil {
			change.New = admin.Show(x.Operator.Role, f, next.Value(f)).Value
		}
		if !f.Keywords.Has(fields.Position) {
			change.Entries = differingEntries(f.Name, change.Old, change.New)
		}
		changes = append(changes, change)
	}

	if from, to := old.Location(), next.Location(); from != to {
		change := api.RestoredValue{Field: "(location)"}
		if it.Old != nil {
			change.Old = api.JSONOf(from.String(), true)
		}
		if it.New != nil {
			change.New = api.JSONOf(to.String(), true)
		}
		changes = append(changes, change)
	}
	return changes
}

// sums returns what some changes add to each of the setting sums.
func (x *restore) sums(changes []belongings.Change) (all []api.SumChange) {
	for _, sum := range x.Server.Watching.Sums {
		share, err := sum.Share(x.w.Schema)
		if err != nil {
			all = append(all, api.SumChange{Name: sum.Name, Error: err.Error()})
			continue
		}

		total := api.SumChange{Name: sum.Name}
		for _, c := range changes {
			if c.New != nil {
				total.Adds += share(c.New.Class, c.New.Value)
			}
			if c.Old != nil {
				total.Adds -= share(c.Old.Class, c.Old.Value)
			}
		}
		if math.IsNaN(total.Adds) || math.IsInf(total.Adds, 0) {
			total = api.SumChange{Name: sum.Name, Error: "a row has NaN or an infinite number"}
		}
		all = append(all, total)
	}
	return all
}

func (x *restore) logged(report *api.Restoration) restoreEntry {
	e := restoreEntry{
		Account: admin.UnlessZero(x.id), Source: x.digest, Sums: map[string]float64{}, Objects: map[api.Fate][]do.ID{},
	}
	for _, sum := range report.Sums {
		e.Sums[sum.Name] = sum.Adds
	}
	for _, o := range report.Objects {
		if len(o.Changes) > 0 || o.Fate == api.FateCreated || o.Fate == api.FateRemoved {
			e.Objects[o.Fate] = append(e.Objects[o.Fate], o.Object.ID)
		}
	}
	return e
}

func (e restoreEntry) ids() (all []do.ID) {
	for _, ids := range e.Objects {
		all = append(all, ids...)
	}
	return all
}
