package stateserver

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// An agent decides where a client may move an object. This file has the two checks that only the object's State can
// make: that the move starts where the agent has thought, and that it does not skip OnBeforeLeave.

// Why a client's move is refused.
const (
	movedElsewhere = "it has been moved elsewhere"
	skipsLeaveHook = "only the game can move it to another process, because OnBeforeLeave has to run"
)

// checkOrigin refuses the move of a client if the object is not at the location from which its agent has allowed that
// move. o may be nil.
func checkOrigin(e *wire.Expected, o *object) *wire.Failed {
	if o == nil || (o.location().Parent == e.Parent && slices.Contains(e.Zones, o.location().Zone)) {
		return nil
	}
	return &wire.Failed{DO: e.DO, Code: wire.CodeDenied, Text: movedElsewhere}
}

// checkLeaveHook refuses the move of a client that would take an object out of a process with OnBeforeLeave. A State
// does not know which classes have the hook, and that of any descendant would have to run, too. So this holds for all
// objects of the process. The walks of the plan must have ended.
func (ms *moves) checkLeaveHook(writer do.Channel, plan []planned) *wire.Failed {
	if writer.Kind != do.KindSession {
		return nil
	}

	s := ms.state
	for _, mv := range plan {
		o := s.objects[mv.id]
		if o == nil || o.location().IsZero() {
			continue
		}

		next := mv.ai
		if parent := s.objects[mv.parent]; parent != nil {
			next = parent.ai
		}
		if _, hooked := s.departures.hooks[o.ai]; hooked && next != o.ai {
			return &wire.Failed{DO: mv.id, Code: wire.CodeDenied, Text: skipsLeaveHook}
		}
	}
	return nil
}
