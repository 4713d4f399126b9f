package ai

import (
	"context"
	"errors"
	"fmt"
	"iter"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/binding"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/wire"
)

// ErrTransaction is wrapped by errors about what is not possible in a transaction.
var ErrTransaction = aicore.ErrTransaction

// ErrUnchanged is wrapped by the error of a Transact whose function has changed nothing. It wraps [ErrTransaction].
// Nothing has gone wrong, so a loop over many rows goes on:
//
//	if err != nil && !errors.Is(err, ai.ErrUnchanged) {
//		return err
//	}
var ErrUnchanged = aicore.ErrUnchanged

// Transact lets fn change db fields of stored objects and has all of it done, or nothing, in one transaction of the
// database, whatever fails when. The objects are of this repository, or rows that Load or Query returned; they may be
// in different partitions, and run by other AIs.
//
//	err := r.Transact(ctx, func() error {
//		if buyer.Gold < price {
//			return ErrTooPoor
//		}
//		buyer.Gold, seller.Gold = buyer.Gold-price, seller.Gold+price
//		return nil
//	}, &buyer.Object, &seller.Object)
//
// What fn changed must still be in the database as it is here, or nothing is done: CodeConflict. A handler that
// returns the conflict runs again as a whole, like after any other: at most three times in all, and not if it has sent
// changes or waited for something other than a query.
//
// Check conditions inside fn. The other db fields of the objects are compared, too, except for latest ones. If only
// those differ, Transact refreshes them and calls fn again. That never makes it fail: a field that has differed twice
// is no longer compared, and the last of four attempts compares only what fn has changed.
//
// Transact sees every change of this repository's objects that was answered before, to whichever process; fields with latest are
// excepted. If one arrives late, fn runs again. If fn changes that field, that is a conflict, since the handler may have checked the old
// value: it runs again if it can, whatever it returns. A row has the values with which it was read,
// until they are refreshed.
//
// If fn changes nothing, the error is [ErrUnchanged].
//
// fn may also call [Insert] and [Remove], send and cancel durable messages, and start timers. All of that is part of
// the transaction. fn may be called up to five times, and only its last call counts. Saves, events, creations and waits
// in it are refused with ErrTransaction.
//
// The whole handler fails with ErrTransaction if it has changed something stored before Transact, if fn changes an
// object or a row that is not among the objects, or if fn changes a latest field, other than a position, of anything
// that this process does not run.
//
// It is a save point. When it returns nil the changes are durable and broadcast; when it returns an error nothing was
// done, and the objects are as before, except with CodeUnknown: then the transaction may or may not have been
// committed. The error's text has its id, which you can pass to Outcome.
func (r *Repository) Transact(ctx context.Context, fn func() error, objects ...*do.Object) error {
	return r.core.Transact(ctx, fn, objects)
}

// Outcome reports whether a transaction was committed. If it was not, it never will be.
func (r *Repository) Outcome(ctx context.Context, tx do.ID) (committed bool, err error) {
	return r.core.Outcome(ctx, tx)
}

// DeleteDisk deletes an object's row for good. An active object stays active without a row.
func (r *Repository) DeleteDisk(ctx context.Context, id do.ID) error {
	_, err := answer[wire.Done](ctx, r, id, func(c uint32) wire.Body { return &wire.DeleteDisk{Context: c, DO: id} })
	return err
}

// DeleteFields unsets fields of an object, or gives them their declared default, whether it is active or not.
func (r *Repository) DeleteFields(ctx context.Context, id do.ID, class *do.Class, names ...string) error {
	var numbers []fields.Number
	for _, name := range names {
		f := class.FieldByName(name)
		if f == nil {
			return fmt.Errorf("ai: delete field %s.%s: %w", class, name, do.ErrNoField)
		}
		numbers = append(numbers, f.Number)
	}
	_, err := answer[wire.Done](ctx, r, id, func(c uint32) wire.Body { return &wire.DeleteFields{Context: c, DO: id, Fields: numbers} })
	return err
}

// pageAfter returns a page of the rows of T's class after an id, in the order of their ids.
func pageAfter[T any](ctx context.Context, r *Repository, after do.ID) ([]Row[T], error) {
	class, err := classOf[T](r)
	if err != nil {
		return nil, fmt.Errorf("ai: list: %w", err)
	}
	return found[T](ctx, r, func(c uint32) wire.Body {
		return &wire.DBList{Context: c, Class: class.Number(), After: after, Limit: listPage}
	})
}

const listPage = 500

// List iterates over all rows of T's class, and loads a page at a time. An error ends it. Each page of 500 rows is a
// wait, so a loop that changes something stored has to commit that in the same round. To do it in one transaction,
// collect the ids first.
func List[T any](ctx context.Context, r *Repository) iter.Seq2[Row[T], error] {
	return func(yield func(Row[T], error) bool) {
		for after := (do.ID{}); ; {
			rows, err := pageAfter[T](ctx, r, after)
			if err != nil {
				yield(Row[T]{}, err)
				return
			}
			for _, row := range rows {
				after = row.ID
				if !yield(row, nil) {
					return
				}
			}
			if len(rows) < listPage {
				return
			}
		}
	}
}

// ActivateAll activates each row of T's class at the place that where returns for it, unless that returns false or the object is active
// already. It works on a page of rows at a time, and the handler does not use the objects, so its time is linear in their number. That of
// a loop over [Activate] is not, because each wait compares all objects that the handler has used. where must not wait. After an error,
// some rows may have been activated.
func ActivateAll[T any](ctx context.Context, r *Repository, where func(Row[T]) (Place, bool)) error {
	for after := (do.ID{}); ; {
		rows, err := pageAfter[T](ctx, r, after)
		if err != nil {
			return err
		}
		var tasks []func(context.Context) error
		for _, row := range rows {
			if place, ok := where(row); ok {
				tasks = append(tasks, func(ctx context.Context) error {
					if _, err := r.Activate(ctx, row.ID, place); !errors.Is(err, CodeActive) {
						return err
					}
					return nil
				})
			}
		}
		if err := r.core.RunAll(ctx, "ActivateAll", tasks); err != nil || len(rows) < listPage {
			return err
		}
		after = rows[len(rows)-1].ID
	}
}

// classOf returns the cluster's class of a Go type.
func classOf[T any](r *Repository) (*do.Class, error) {
	in, err := binding.Bind(new(T))
	if err != nil {
		return nil, err
	}
	name := r.core.Declared(in).Name()
	if class := r.Schema().Class(name); class != nil {
		return class, nil
	}
	return nil, fmt.Errorf("%s: %w", name, repository.ErrSchema)
}

// found asks the database for rows.
func found[T any](ctx context.Context, r *Repository, ask func(context uint32) wire.Body) ([]Row[T], error) {
	b, err := askRows[T](ctx, r, ask)
	if err != nil {
		return nil, err
	}
	list, ok := b.(*wire.DBFound)
	if !ok {
		return nil, fmt.Errorf("ai: find: unexpected %s", b.Type())
	}
	var rows []Row[T]
	for i := range list.Objects {
		row, err := rowOf[T](r, &list.Objects[i])
		if err != nil {
			return nil, err
		}
		rows = append(rows, row)
	}
	return rows, nil
}

// Insert creates a row with the db fields of obj, which was made by do.New of a registered type, and returns its id. It does not wait.
// The row is part of the running handler's transaction: it exists together with everything else that the handler did since its last
// wait, or none of that happens. Inside the function of [Repository.Transact], it is part of that transaction.
//
//	hero.Gold -= letter.Gold
//	_, err := ai.Insert(repo, letter)
//	return err
//
// The handler's changes are applied, and its caller is answered, when the database has all of them. If the database refuses, the handler
// is undone: with [CodeUnique] if a unique value is taken, with [CodeAway] while the database is away. Later queries of this process wait
// for the outcome. A handler that runs again gets another id.
//
// The row has the values that obj has now. Only the id of a message to the new row, or about it, can be assigned later
// in the same transaction.
//
// obj stays outside of the repository, unless the same handler also passes it to Create. Later, [Activate] brings the row into the world. Outside of a handler the error is [ErrNoHandler], and in
// a tick outside of [Atomic] it is [ErrTick]. See
// https://github.com/otpd/otpd/blob/main/docs/games/storage.md#inserting-and-removing-rows.
func Insert(r *Repository, obj any) (do.ID, error) { return InsertAs(r, obj, do.ID{}) }

// InsertAs is [Insert] with a choice of the id, which [do.NewID] makes. If a row has that id, the handler is undone.
func InsertAs(r *Repository, obj any, id do.ID) (do.ID, error) {
	id, err := r.core.InsertAs(obj, id)
	return id, r.core.NoteFailure(do.ID{}, err)
}

// Remove deletes a row within the running handler's transaction, as [Insert] creates one. It does not wait. If the row was changed or
// removed since it was read, the whole handler is undone, and runs again or fails with [CodeConflict]. So of two handlers that take the
// same letter, only one gets its gold:
//
//	letter, err := ai.Load[Letter](ctx, repo, id)
//	if err != nil {
//		return err
//	}
//	hero.Gold += letter.Object.Gold
//	return ai.Remove(repo, letter)
//
// A Row with only an ID stands for any version of a row of T's class, or of a subclass if T has the word subclasses. The row of an active
// object is refused with [CodeActive]: Delete the object first, in the same handler.
func Remove[T any](r *Repository, row Row[T]) error {
	class, err := classOf[T](r)
	if err == nil && row.Version == 0 {
		err = r.core.CheckQuery(class)
	}
	if err == nil {
		err = r.core.RemoveRow(row.ID, class, row.Version)
	}
	if err != nil {
		return r.core.NoteFailure(do.ID{}, fmt.Errorf("ai: remove %s: %w", row.ID, err))
	}
	return nil
}
