package messagedirector

import "context"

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
