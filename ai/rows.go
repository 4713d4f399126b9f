package ai

import (
	"fmt"

	"github.com/otpd/otpd/do"
)

// Insert creates a row with the db fields of obj, which was made by do.New of a registered type, and returns its id. It does not wait.
// The row is part of the running handler's transaction: it exists together with everything else that the handler did since its last
// wait, or none of that happens.
//
//	hero.Gold -= letter.Gold
//	_, err := ai.Insert(repo, letter)
//	return err
//
// The handler's changes are applied, and its caller is answered, when the database has all of them. If the database refuses, the handler
// is undone: with [CodeUnique] if a unique value is taken, with [CodeAway] while the database is away. Later queries of this process wait
// for the outcome. A handler that runs again gets another id.
//
// obj stays outside of the repository; [Activate] brings the row into the world. Outside of a handler the error is [ErrNoHandler], and in
// a tick outside of [Atomic] it is [ErrTick]. See docs/games/storage.md.
func Insert(r *Repository, obj any) (do.ID, error) { return r.core.Insert(obj) }

// Remove deletes a row within the running handler's transaction, as [Insert] creates one. It does not wait. If the row was changed or
// removed since it was read, the whole handler is undone, and runs again or fails with [CodeConflict]. So of two handlers that take the
// same letter, only one gets its gold:
//
//	letter, err := ai.Load[Letter](ctx, repo, id) // read first: a wait sends what came before it
//	if err != nil {
//		return err
//	}
//	hero.Gold += letter.Object.Gold
//	return ai.Remove(repo, letter)
//
// A Row with only an ID stands for any version of a row of T's class, or of a subclass if T has the word subclasses. The row of an active
// object is refused with [CodeActive]: unload the object first, or use [Repository.DeleteDisk].
func Remove[T any](r *Repository, row Row[T]) error {
	class, err := classOf[T](r)
	if err == nil {
		err = r.core.RemoveRow(row.ID, class, row.Version)
	}
	if err != nil {
		return fmt.Errorf("ai: remove %s: %w", row.ID, err)
	}
	return nil
}
