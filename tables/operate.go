package tables

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/operator/sheet"
	"github.com/otpd/otpd/internal/operator/tablestore"
)

func refuse(status int, format string, args ...any) error {
	return &tablestore.Refusal{Status: status, Text: fmt.Sprintf(format, args...)}
}

// operate does what an operator asks. file is that of a push, and exported that of an export.
func (k *keeper[K, T]) operate(
	ctx context.Context, r tablestore.Request, file []byte,
) (answer tablestore.Answer, exported []byte, err error) {
	switch r.Action {
	case tablestore.Describe:
		answer.Table, err = k.describe(ctx)
	case tablestore.Push:
		answer.Change, err = k.push(ctx, r, file)
	case tablestore.Rollback:
		answer.Change, err = k.rollback(ctx, r)
	case tablestore.Export:
		exported, err = k.export(ctx, r)
	default:
		err = refuse(http.StatusNotImplemented, "the game was built with an otpd that cannot %s a table", r.Action)
	}

	if isUnusable(err) {
		err = refuse(http.StatusUnprocessableEntity, "%v", explain(err))
	}
	return answer, exported, err
}

// explain leaves out the advice of a misfit, which is meant for a deployment.
func explain(err error) error {
	if misfit, ok := errors.AsType[*tablestore.MisfitError](err); ok {
		return fmt.Errorf("version %d does not fit the game as it is now:\n%w", misfit.Version, misfit.Problems)
	}
	return err
}

func (k *keeper[K, T]) describe(ctx context.Context) (api.Table, error) {
	_, h, err := k.history(ctx)
	if err != nil {
		return api.Table{}, err
	}

	shipped, _ := k.table.shipped()
	table := api.Table{Name: k.table.name}
	for _, c := range shipped.sheet.Columns {
		column := api.TableColumn{Name: c.Name, Type: c.Type.String(), Clients: c.Shown}
		if c.Default != nil {
			column.Default = c.Text(c.Default)
		}
		table.Columns = append(table.Columns, column)
	}

	for _, v := range append([]tablestore.Version{{Rows: len(shipped.rows)}}, h.Versions...) {
		table.Versions = append(table.Versions, h.Describe(v, k.repo.Now()))
	}
	slices.Reverse(table.Versions)
	return table, nil
}

func (k *keeper[K, T]) export(ctx context.Context, r tablestore.Request) ([]byte, error) {
	store, h, err := k.history(ctx)
	if err != nil {
		return nil, err
	}

	v, ok := h.Find(r.Version)
	if r.Version == tablestore.InForce {
		v = h.Since(k.repo.Now())[0]
	} else if !ok {
		return nil, k.noVersion(r.Version)
	}

	c, err := k.load(ctx, store, v)
	if err != nil {
		return nil, err
	}

	write := c.sheet.CSV
	if r.JSON {
		write = c.sheet.JSON
	}
	return offload(ctx, k.repo, func() ([]byte, error) { return write(), nil })
}

func (k *keeper[K, T]) noVersion(number int) error {
	return refuse(http.StatusNotFound, "the table %s has no version %d", k.table.name, number)
}

// begin returns the description of a change from one version to another, without their differences. It refuses a
// request whose preview has shown other versions.
func (k *keeper[K, T]) begin(
	r tablestore.Request, h *tablestore.History, old, next tablestore.Version, from time.Time,
) (api.TableChange, error) {
	now := k.repo.Now()
	change := api.TableChange{Table: k.table.name, Old: old.Number, New: next.Number}
	change.Seen = fmt.Sprintf("%d.%d.%d", h.Revision, old.Number, next.Number)
	if r.Seen != "" && r.Seen != change.Seen {
		return change, errChanged
	}

	if from.After(now) {
		change.From = from
	}
	if later := h.Since(from); len(later) > 1 {
		change.Next = new(h.Describe(later[1], now))
	}
	return change, nil
}

var errChanged = refuse(http.StatusConflict,
	"nothing was changed, because the table's versions have changed since the preview: look at it again")

func (k *keeper[K, T]) push(ctx context.Context, r tablestore.Request, file []byte) (api.TableChange, error) {
	store, h, err := k.history(ctx)
	if err != nil {
		return api.TableChange{}, err
	}

	v, err := k.newVersion(r, &h)
	if err != nil {
		return api.TableChange{}, err
	}
	old := h.Since(v.From)[0]
	change, err := k.begin(r, &h, old, v, v.From)
	if err != nil {
		return change, err
	}

	// A version that this release cannot use must not stand in the way of the push that repairs it.
	before, err := k.load(ctx, store, old)
	repairs := isUnusable(err)
	if repairs {
		before = k.inForce().content
	} else if err != nil {
		return change, err
	}

	d, err := offload(ctx, k.repo, func() (draft, error) { return k.table.draft(file, before.sheet, r.DryRun) })
	if problems, ok := errors.AsType[*sheet.Problems](err); ok {
		change.Problems, change.ProblemCount = problems.List, problems.Count
		if r.DryRun {
			return change, nil
		}
		return change, refuse(http.StatusUnprocessableEntity, "nothing was changed, because of this:\n%v", problems)
	}
	if err != nil {
		return change, err
	}

	change.Diff, v.Rows = d.diff, d.rows

	// A version that starts later counts even without differences: it ends the versions that are pushed to start
	// before it.
	isRepeat := change.From.IsZero() || old.From.Equal(v.From)
	if d.diff.IsEmpty() && isRepeat && !repairs {
		change.New = change.Old
	}
	if r.DryRun || change.New == change.Old {
		return change, nil
	}
	return k.finish(ctx, change, store.Push(ctx, h, &v, d.packed))
}

// newVersion returns the version that a push would add, without what follows from its file.
func (k *keeper[K, T]) newVersion(r tablestore.Request, h *tablestore.History) (tablestore.Version, error) {
	shipped, _ := k.table.shipped()
	now := k.repo.Now().UTC()
	v := tablestore.Version{
		Number: h.NextNumber(), From: r.From.UTC(),
		Pushed: now, Operator: r.Operator, File: r.File, Shipped: shipped.sheet.Sum(),
	}

	const farthest = 10 * 365 * 24 * time.Hour
	switch {
	case r.From.IsZero():
		v.From = h.NotBeforeLastPush(now)
		v.Pushed = v.From
	case !r.From.After(now):
		return v, refuse(http.StatusBadRequest, "the start, %s, has passed: choose a later one, or start at once",
			r.From.Format(time.RFC3339))
	case r.From.Sub(now) > farthest:
		return v, refuse(http.StatusBadRequest,
			"the start, %s, is more than ten years away", r.From.Format(time.RFC3339))
	case len(h.Since(now)) > tablestore.MaxWaiting && !h.Since(v.From)[0].From.Equal(v.From):
		return v, refuse(http.StatusUnprocessableEntity,
			"%d versions wait for their start, which is the limit: take one back", tablestore.MaxWaiting)
	}
	return v, nil
}

// draft is a file that may be pushed.
type draft struct {
	rows   int
	diff   api.TableDiff
	packed []byte
}

// draft checks a file, and compares it with the sheet that it would replace. It runs outside of the loop.
func (t *Table[K, T]) draft(file []byte, before *sheet.Sheet, dryRun bool) (draft, error) {
	c, err := t.contentOf(func(l *sheet.Layout) (*sheet.Sheet, error) { return l.Read(file) })
	if err != nil {
		return draft{}, err
	}
	if err := c.sheet.CheckKeys(before); err != nil {
		return draft{}, err
	}

	d := draft{rows: len(c.rows), diff: c.sheet.Compare(before)}
	if dryRun && len(file) < tablestore.MaxPacked/2 { // compressing takes time, and could only show that it fits
		return d, nil
	}

	var problems sheet.Problems
	if d.packed = c.sheet.Pack(); len(d.packed) > tablestore.MaxPacked {
		problems.Add(api.TableProblem{Text: fmt.Sprintf("the table has more than %d MiB after compression, "+
			"which is the limit", tablestore.MaxPacked>>20)})
	}
	return d, problems.Err()
}

func (k *keeper[K, T]) rollback(ctx context.Context, r tablestore.Request) (api.TableChange, error) {
	store, h, err := k.history(ctx)
	if err != nil {
		return api.TableChange{}, err
	}

	v, ok := h.Find(r.Version)
	switch {
	case !ok:
		return api.TableChange{}, k.noVersion(r.Version)
	case v.Number == 0:
		return api.TableChange{}, refuse(http.StatusBadRequest,
			"version 0 is the game's file, and cannot be taken back")
	case v.TakenBack:
		return api.TableChange{}, refuse(http.StatusConflict, "version %d has been taken back already", v.Number)
	}

	from := k.repo.Now()
	if v.From.After(from) {
		from = v.From
	}
	without := h.Without(func(other tablestore.Version) bool { return other.Number == v.Number })
	old, next := h.Since(from)[0], without.Since(from)[0]

	change, err := k.begin(r, &h, old, next, from)
	if err != nil {
		return change, err
	}
	if change.Diff, err = k.compare(ctx, store, old, next); err != nil || r.DryRun {
		return change, err
	}
	return k.finish(ctx, change, store.Save(ctx, without))
}

// compare returns the differences between two stored versions. Only the second has to be usable.
func (k *keeper[K, T]) compare(
	ctx context.Context, store *tablestore.Store, old, next tablestore.Version,
) (api.TableDiff, error) {
	after, err := k.load(ctx, store, next)
	if err != nil {
		return api.TableDiff{}, err
	}

	before, err := k.load(ctx, store, old)
	if isUnusable(err) {
		before = k.inForce().content
	} else if err != nil {
		return api.TableDiff{}, err
	}
	return offload(ctx, k.repo, func() (api.TableDiff, error) { return after.sheet.Compare(before.sheet), nil })
}

// finish takes the error of storing a change, and has all processes load the result.
func (k *keeper[K, T]) finish(ctx context.Context, change api.TableChange, err error) (api.TableChange, error) {
	if errors.Is(err, tablestore.ErrChanged) {
		return change, errChanged
	}

	if k.server != nil { // also after an error, whose outcome may be unknown
		k.background(func() error { return k.server.Pushed.Send(struct{}{}) })
	}
	if err != nil {
		return change, err
	}

	change.Applied = true
	k.noteTrouble(k.refresh(ctx))
	return change, nil
}
