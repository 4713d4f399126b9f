package messagerow

import (
	"encoding/json"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/messagekind"
	"github.com/otpd/otpd/wire"
)

// Hook is a message that otpd sends to the objects of an account. Like an alarm, an object has at most one of each
// kind, so a newer one replaces it.
type Hook string

// The hooks.
const (
	BeforeErase    Hook = messagekind.BeforeErase
	AccountRenamed Hook = messagekind.AccountRenamed
)

// IsOf reports whether some program has the hook's method for the objects of a class.
func (h Hook) IsOf(schema *do.Schema, class *do.Class) bool {
	return schema.Class(messagekind.HookMark(class.Name(), string(h))) != nil && ClassIn(schema) != nil
}

// IsIn reports whether any class of a schema has the hook.
func (h Hook) IsIn(schema *do.Schema) bool {
	return ClassIn(schema) != nil &&
		slices.ContainsFunc(schema.Classes(), func(class *do.Class) bool { return h.IsOf(schema, class) })
}

// HookTarget is an object that gets a hook.
type HookTarget struct {
	ID    do.ID
	Class *do.Class
	Owner do.ID // the value of its field Account, if it has one. The method is left out if that changes
}

// EraseHook returns the message that tells an object of the deletion of an account.
func EraseHook(to HookTarget, account do.ID, now time.Time) Row {
	return BeforeErase.row(to, account, "{}", "account delete", now)
}

// RenameHook returns the message that tells an object the new name of its account.
func RenameHook(to HookTarget, name string, now time.Time) Row {
	args, _ := json.Marshal(name) // any string can be encoded
	return AccountRenamed.row(to, to.Owner, string(args), "account rename", now)
}

func (h Hook) row(to HookTarget, account do.ID, args, handler string, now time.Time) Row {
	now = now.Truncate(time.Microsecond)
	return Row{
		ID: AlarmID(to.ID, string(h)), Target: to.ID, TargetClass: to.Class.Name(), Kind: string(h), Args: args,
		Due: now, Next: now, State: Waiting, Sender: to.Owner, SenderHandler: handler, SenderAccount: account,
	}
}

// Is reports whether a message is this hook.
func (h Hook) Is(m *Row) bool { return m.Kind == string(h) && m.IsAlarm() }

// Notice returns what couriers are told of a message that is due.
func (r *Row) Notice() wire.DueTarget { return wire.DueTarget{DO: r.Target, Class: r.TargetClass} }
