package aicore

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/wire"
)

// takeover is the transfer of an object, and of all that inherits its AI, to this AI (rule 48).
type takeover struct {
	named   map[do.ID]bool // objects that are to be reported as done
	done    map[do.ID]bool // objects that were reported, maybe before they were named, since States do not wait for each other
	waiting repository.Waitlist
	err     error
}

func (t *takeover) complete() bool {
	for id := range t.named {
		if !t.done[id] {
			return false
		}
	}
	return true
}

// takeovers are those under way.
type takeovers struct {
	a      *AI
	byRoot map[do.ID]*takeover
}

// TakeOver makes this the AI of an object, and waits until that and all that inherits from it has entered, from whatever
// State.
func (ts *takeovers) TakeOver(ctx context.Context, id do.ID) error {
	if ts.byRoot[id] != nil {
		return fmt.Errorf("repository: take over %s: %w", id, &wire.Error{Code: wire.CodeOverload, Text: "it is being taken over"})
	}
	t := &takeover{named: map[do.ID]bool{id: true}, done: make(map[do.ID]bool)}
	ts.byRoot[id] = t
	defer delete(ts.byRoot, id)
	if err := ts.a.SetAI(ctx, id, ts.a.channel); err != nil {
		return err
	}
	err := t.waiting.Until(&ts.a.State, ctx, "take over "+id.String(), func() bool { return t.err != nil || t.complete() })
	if err = cmp.Or(err, t.err); err != nil {
		return fmt.Errorf("repository: take over %s: %w", id, err)
	}
	return nil
}

// entered notes which objects have entered.
func (ts *takeovers) entered(b *wire.AIEntered) {
	t := ts.byRoot[b.Root]
	if t == nil {
		return
	}
	for _, id := range b.Elsewhere {
		t.named[id] = true
	}
	for _, id := range b.DOs {
		t.done[id] = true
	}
	if t.complete() {
		t.end(ts.a, nil)
	}
}

// lose ends the waits for which a message may have been lost.
func (ts *takeovers) lose() {
	for _, id := range slices.SortedFunc(maps.Keys(ts.byRoot), do.ID.Compare) {
		ts.byRoot[id].end(ts.a, &wire.Error{Code: wire.CodeLinkLost})
	}
}

func (t *takeover) end(a *AI, err error) {
	t.err = err
	t.waiting.Wake(&a.State)
}
