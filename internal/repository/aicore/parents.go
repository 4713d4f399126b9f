package aicore

import (
	"context"
	"fmt"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// A State lets an object come below a parent that does not exist, where no client can see it. An AI does not. A write
// that puts an object below a parent which this process does not have is queued until the parent's State has said
// whether it exists.

// ErrNoParent is wrapped by the refusal of such a write.
var ErrNoParent = fmt.Errorf("%w: %w", do.ErrOverlooked, clusterError{&wire.Error{
	Code: wire.CodeNoParent,
	Text: "create or activate the parent first, or create it in the same transaction",
}})

// parentLasts is for how long an answer spares further creations below the same parent the question. Moves always ask,
// because they are rarer, and would strand a player.
const parentLasts = time.Second

// awaitParents queues a new write until its unknown parents are known to exist, and refuses it if one does not.
func (ws *writes) awaitParents(w *Write) {
	asked := make(map[do.ID]bool)
	for i := range w.Ops {
		p := &w.Ops[i]
		if p.Kind != OpCreate && (p.Kind != OpMove || !p.Reparents()) {
			continue
		}

		parent := p.To.Parent
		known := parent.IsZero() || ws.s.Objects[parent] != nil || (p.Kind == OpCreate && ws.foundParents[parent])
		if !known && !ws.NeverAsks && !asked[parent] {
			asked[parent] = true
			ws.askForParent(w, p.Object, parent)
		}
	}
}

func (ws *writes) askForParent(w *Write, child *Object, parent do.ID) {
	question := new(Write) // it stands for the answer, and is never sent
	question.addFollower(follower{Write: w, waits: true, answer: true})

	missing := false
	ws.s.Spawn(&Handler{
		What: "look for parent " + parent.String(),
		Task: func(ctx context.Context) error {
			missing = ws.s.IsMissing(ctx, parent)
			return nil
		},
		After: func(error) {
			switch {
			case w.Settled || ws.s.Objects[parent] != nil: // a later handler has created it
			case missing:
				ws.Refuse(w, Refusal{Err: ws.s.errNoParent(child, parent)})
			default:
				ws.rememberParent(parent)
			}
			ws.Settle(question, nil)
		},
	})
}

// errNoParent returns the refusal for a missing parent. If autodelete may have taken the parent, its code is CodeGone,
// with which a State refuses a child that comes at the very moment of that deletion.
func (s *State) errNoParent(child *Object, parent do.ID) error {
	err := ErrNoParent
	if s.ClusterSchema.Traits().AutoDelete != 0 && !parent.IsWellKnown() {
		err = fmt.Errorf("%w: %w", clusterError{&wire.Error{Code: wire.CodeGone}}, err)
	}
	return fmt.Errorf("%s below %s: %w", child.Class, parent, err)
}

// rememberParent adds a parent to foundParents, for at most parentLasts.
func (ws *writes) rememberParent(parent do.ID) {
	if ws.foundParents == nil {
		ws.foundParents = make(map[do.ID]bool)
		ws.s.Timers.After(parentLasts, func() { ws.foundParents = nil })
	}
	ws.foundParents[parent] = true
}
