package belongings

import (
	"cmp"
	"fmt"
	"hash/fnv"
	"maps"
	"slices"
	"strings"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/persist"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/stored/accountrow"
	"github.com/otpd/otpd/internal/stored/messagerow"
	"github.com/otpd/otpd/wire"
)

// noticeTargets is how many targets one notice to the couriers names.
const noticeTargets = 1024

func hookTarget(r *Row) messagerow.HookTarget {
	to := messagerow.HookTarget{ID: r.ID, Class: r.Class}
	if persist.AccountField(r.Class) != nil {
		to.Owner = r.Account()
	}
	return to
}

// withHook returns those of some rows whose class has a hook.
func (w *World) withHook(hook messagerow.Hook, rows []*Row) []*Row {
	if !hook.IsIn(w.Schema) {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(rows), func(r *Row) bool { return !hook.IsOf(w.Schema, r.Class) })
}

// writeOf returns a write of the whole row of a message or a note.
func (w *World) writeOf(kind wire.DBWriteKind, m *messagerow.Row) wire.DBWrite {
	return wire.DBWrite{Kind: kind, DO: m.ID, Class: messagerow.ClassIn(w.Schema).Number(), Fields: m.Fields()}
}

// sendWithHooks is send for a bundle that also stores some hooks, in place of any that their targets have.
func (w *World) sendWithHooks(b *wire.Bundle, hooks []messagerow.Row) error {
	for i := range hooks {
		put := w.writeOf(wire.DBWritePut, &hooks[i])

		// A courier may still hold the version of an earlier row with this id, and must not remove the new row by it.
		sum := fnv.New64a()
		sum.Write(put.Fields)
		put.Row = 1 + sum.Sum64()>>12
		b.Rows = append(b.Rows, put)
	}
	if err := w.send(b); err != nil {
		return err
	}

	for some := range slices.Chunk(hooks, noticeTargets) {
		notice := new(wire.MessagesDue)
		for i := range some {
			notice.Targets = append(notice.Targets, some[i].Notice())
		}
		w.Notify(notice)
	}
	return nil
}

// renameHooks returns the messages that tell some rows the name of an account, if they name it and have the hook.
func (w *World) renameHooks(account do.ID, name string, rows []*Row) (hooks []messagerow.Row) {
	for _, r := range w.withHook(messagerow.AccountRenamed, rows) {
		if r.Account() == account {
			hooks = append(hooks, messagerow.RenameHook(hookTarget(r), name, w.Now()))
		}
	}
	return hooks
}

// NameWrite returns the write that gives an account a normalized name, unless its row has changed.
func NameWrite(account *Row, name string) wire.DBWrite {
	key := accountrow.Key(name)
	label := name
	if key == name {
		label = ""
	}

	class := account.Class
	values := fields.MapOf(
		fields.Pair{Number: class.FieldByName("Name").Number, Value: fields.AppendString(nil, key)},
		fields.Pair{Number: class.FieldByName("Outside").Number, Value: fields.AppendString(nil, label)},
	)
	return wire.DBWrite{
		Kind: wire.DBWriteSet, DO: account.ID, Class: class.Number(), Row: account.Version, Fields: values,
	}
}

// CommitRename makes the write that gives an account's row another name, and in the same transaction sends that
// name to the account's objects. The write has to name the row's version, which puts two renames in order.
func (w *World) CommitRename(write wire.DBWrite, name string) error {
	var rows []*Row
	for _, class := range w.ownedClasses() {
		if !messagerow.AccountRenamed.IsOf(w.Schema, class) {
			continue
		}

		more, err := w.PointingTo(class, persist.AccountField(class), write.DO)
		if err != nil {
			return fmt.Errorf("find the %s rows of %s: %w", class, write.DO, err)
		}
		rows = append(rows, more...)
	}

	return w.sendWithHooks(&wire.Bundle{DO: write.DO, Rows: []wire.DBWrite{write}}, w.renameHooks(write.DO, name, rows))
}

// planRenameHooks has a restore tell the account's name to its objects, if these may have another one afterwards.
func (p *planner) planRenameHooks() {
	account := p.Account.New
	name := identityName(account)
	wasPending := slices.ContainsFunc(p.source.messages, func(m api.Message) bool {
		return strings.HasSuffix(m.Kind, "."+string(messagerow.AccountRenamed))
	})
	isNew := name != identityName(p.source.Account.row()) || name != identityName(cmp.Or(p.Account.Old, account))
	if !isNew && !wasPending {
		return
	}

	after := p.present.ByID()
	for _, c := range p.Changes {
		delete(after, c.Row().ID)
		if c.New != nil {
			after[c.New.ID] = c.New
		}
	}
	rows := slices.SortedFunc(maps.Values(after), func(a, b *Row) int { return a.ID.Compare(b.ID) })
	p.hooks = p.renameHooks(account.ID, name, rows)
}

// CommitRestore carries out the plan for an account, and calls off a deletion that waits for its hooks.
func (w *World) CommitRestore(plan *Plan) error {
	if err := w.commit(append([]Change{plan.Account}, plan.Changes...), plan.hooks); err != nil {
		return err
	}

	_ = w.EndDeletion(plan.Account.New.ID) // the restore is done, and after an error the game does this
	return nil
}

// identityName returns the name of an account as the game is told it.
func identityName(account *Row) string {
	return accountrow.DisplayName(account.Text("Name"), account.Text("Outside"))
}
