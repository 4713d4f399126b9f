package messagedirector

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// Credit returns a channel that is closed when the director is not Overloaded, or when the caller should ask again.
//
// Deprecated: use CreditFor, which also waits when only the receivers of one sender are overloaded.
func (d *Director) Credit() <-chan struct{} { return d.gate.credit() }

// WaitCredit returns when the director is not Overloaded, or with the error of ctx.
//
// Deprecated: use WaitCreditFor, which also waits when only the receivers of one sender are overloaded.
func (d *Director) WaitCredit(ctx context.Context) error { return d.gate.wait(ctx) }

// Overloaded reports whether the director is.
//
// Deprecated: use Director.Overloaded.
func (p *Participant) Overloaded() bool { return p.director.Overloaded() }

// Builds does nothing.
//
// Deprecated: links between processes do not lose messages, so a participant need not say that it relies on earlier ones.
func (*Participant) Builds() {}

// Depart returns an error that wraps errors.ErrUnsupported.
//
// Deprecated: a shard moves by the promotion of a standby. See BeginSwap.
func (*Participant) Depart(context.Context) ([]do.Partition, error) {
	return nil, fmt.Errorf("messagedirector: depart: promote a standby instead: %w", errors.ErrUnsupported)
}

// TakeBack returns nil.
//
// Deprecated: see Depart.
func (*Participant) TakeBack() []wire.Message { return nil }

// Entrust returns false.
//
// Deprecated: see Participant.Depart.
func (*Node) Entrust(do.Partition, do.ID) bool { return false }

// Served returns the recipients that m serves.
//
// Deprecated: use Lookup.
func (t *Table) Served(m *Member, to []do.Channel) []do.Channel {
	return slices.DeleteFunc(slices.Clone(to), func(c do.Channel) bool { return !slices.Contains(t.Lookup([]do.Channel{c}, nil), m) })
}
