package sim

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// With Options.Dismissals, one handler takes a spy off a lens's list, or ejects the lens's owner, and gives the spy a
// new code. The oracle of secrets allows an agent some time to hear of other withdrawals, but none to hear of this one.

// dismissal is the withdrawal of a right by the handler that has made a marker.
type dismissal struct {
	lens  do.ID
	right string
	at    int64 // when the handler ran

	ejected do.Channel // the session that has lost all its rights instead
}

// dismiss closes a spy to a session, and changes its code before or after that.
func (a *process) dismiss() error {
	w := a.w
	spyOf := func(l *lensHere) *spyHere {
		if len(l.Open) == 0 {
			return nil
		}
		spy, _ := a.ai.Find(l.Open[0]).(*spyHere)
		return spy
	}
	lens := oneOf(a, func(l *lensHere) bool { return spyOf(l) != nil })
	if lens == nil {
		return nil
	}

	spy := spyOf(lens)
	spy.Code = w.leaks.marker()
	if w.chance(70) {
		a.attempt("save", spy.Save())
	}

	if session := lens.Owner(); session.Kind == do.KindSession && w.chance(30) {
		w.leaks.dismissals[spy.Code] = dismissal{ejected: session}
		w.count.Ejections++
		return a.ai.Send(session, &wire.Eject{Reason: wire.ReasonKicked, Text: "dismissed"})
	}

	w.leaks.dismissals[spy.Code] = dismissal{lens: lens.ID(), right: right("Open", spy.ID()), at: w.now}
	w.count.Dismissals++
	lens.Open = slices.DeleteFunc(lens.Open, func(id do.ID) bool { return id == spy.ID() })
	return lens.Save()
}

// voids reports whether a right in a phase is the one that the dismissal has withdrawn, and not a later grant.
func (d dismissal) voids(l *leaks, p *phase, right string) bool {
	if p.id != d.lens || right != d.right {
		return false
	}

	life := l.lives[d.lens]
	return !slices.ContainsFunc(life[:slices.Index(life, p)], func(earlier *phase) bool {
		return earlier.until >= d.at && !slices.Contains(earlier.rights, right)
	})
}
