package aicore

import (
	"context"
	"fmt"
)

// The game may assign through any pointer that its handler has got, at any time, and only a comparison finds that. So
// each wait compares all objects that the handler has used. A loop that uses another object in each round therefore
// takes the square of its rounds, and dev mode points that out. Nothing else that a wait goes through may grow with the
// number of earlier waits.

const (
	// manyObjects is how many objects a handler may use without advice, however often it waits.
	manyObjects = 200
	// manyVisits is how often the waits of a handler with more objects may go through one, in all. A loop that uses one
	// more object for each wait gets there after about 450 rounds.
	manyVisits = 100_000
)

// noteSavePoint counts the objects that a save point goes through, and gives advice if that is becoming expensive.
func (a *Handler) noteSavePoint() {
	a.visits += len(a.used) + len(a.builtOn)
	if a.visits < manyVisits || len(a.used) <= manyObjects || a.advisedOfWaits {
		return
	}

	a.advisedOfWaits = true
	if a.s.Config.Dev {
		a.s.Advise(fmt.Sprintf("%s keeps waiting%s after it has used hundreds of objects, and each wait "+
			"compares all of them. Wait less often (Create does not wait), "+
			"or give every 100 objects a handler of their own: see "+
			"https://github.com/otpd/otpd/blob/main/docs/games/handlers-in-depth.md#loops-that-wait",
			a.handlerName(), atGameLine()))
	}
}

// Visits returns how many objects the waits of the handler with this context have gone through in its present run. An
// object counts once for each save point. Tests measure a handler's cost by it.
func Visits(ctx context.Context) int {
	if a := handlerOf(ctx); a != nil {
		return a.visits
	}
	return 0
}
