package aicore

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/otpd/otpd/internal/class/persist"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/stored/ledger"
	"github.com/otpd/otpd/wire"
)

// Credit names the handler as the cause of a request, if the cluster has a ledger. The handler may be nil.
func (a *Handler) Credit(request wire.Body) {
	if a == nil || !persist.HasLedger(a.s.ClusterSchema) {
		return
	}
	ledger.Credit(request, a.AsCause())
}

type creditKey struct{}

// CreditedTo returns a parent for Do, whose function the ledger then calls by a name. An earlier name stays.
func CreditedTo(ctx context.Context, name string) context.Context {
	if ctx.Value(creditKey{}) != nil {
		return ctx
	}
	return context.WithValue(ctx, creditKey{}, name)
}

// CreditedToFunc is CreditedTo for a function of the game that otpd wraps in one of its own.
func CreditedToFunc(ctx context.Context, fn any) context.Context {
	return CreditedTo(ctx, shortName(repository.FuncName(fn)))
}

// shortName removes the package's path from the name of a function, and the suffix of a method value.
func shortName(name string) string {
	return strings.TrimSuffix(name[strings.LastIndexByte(name, '/')+1:], "-fm")
}

// AsCause names the handler and its caller.
func (a *Handler) AsCause() wire.Cause {
	name := a.handlerName()
	if a.Field != nil {
		name = a.Field.Name // as a State names a call
	}
	name = shortName(name)
	if a.Object != nil && !strings.Contains(name, ".") {
		name = a.Object.Class.Name() + "." + name
	}
	if a.What == repository.TaskName && a.routine.Parent != nil {
		credited, _ := a.routine.Parent.Value(creditKey{}).(string)
		name = cmp.Or(credited, name)
	}

	caller := a.From
	if caller == (Caller{}) && a.routine.Parent != nil {
		caller = CallerOf(a.routine.Parent)
	}
	return wire.Cause{Handler: name, Caller: caller.Channel, Account: caller.Account}
}

// CreditWrite names the cause in the message of a write, if the ledger may need it.
func (s *State) CreditWrite(w *Write, message wire.Body) {
	if !persist.HasLedger(s.ClusterSchema) || !slices.ContainsFunc(w.Ops, s.mayHaveEntries) {
		return
	}

	a := cmp.Or(w.by, w.Run, s.running())
	if w.tick != nil && (a == nil || a.tick != w.tick) { // the write was held back until after its tick
		wire.SetCause(message, wire.Cause{Handler: "tick"})
		return
	}
	a.Credit(message)
}

// CreatesEntries reports whether an op creates a row that is in the ledger. Only a bundle can name the cause of that.
func (s *State) CreatesEntries(p *Op) bool {
	return p.Kind == OpCreate && persist.HasLedger(s.ClusterSchema) && p.CreatesOrErases() && s.mayHaveEntries(*p)
}

// mayHaveEntries reports whether an op may change what is in the ledger. A deletion takes other objects along.
func (s *State) mayHaveEntries(p Op) bool {
	switch p.Kind {
	case OpDelete, OpInsert, OpRemove:
		return true
	case OpSet, OpEvent, OpUnset, OpCreate: // a molecular field is sent like an event
		class := s.ClusterSchema.ByNumber(p.Object.Class.Number()) // it may be newer than the object
		return class != nil && len(persist.Ledger(class)) > 0
	}
	return false
}
