package aicore

import (
	"context"
	"time"

	"github.com/otpd/otpd/do"
)

// Classes returns the names of the classes whose objects the game runs, or whose UberDOGs it serves. It visits all
// objects on the game's loop, and says how long that has taken.
func (m *Mover) Classes(ctx context.Context) ([]string, time.Duration, error) {
	var names []string
	game, took := m.game.Load(), make(chan time.Duration, 1)
	visit := func() {
		began := game.loop.Now()
		names = game.ai.classesInUse()
		took <- time.Duration(game.loop.Now() - began)
	}
	if game == nil || !game.loop.Post(visit) {
		return nil, 0, errNotRunning
	}

	select {
	case d := <-took:
		return names, d, nil
	case <-ctx.Done():
		return nil, 0, ctx.Err()
	}
}

func (s *State) classesInUse() (names []string) {
	seen := map[*do.Class]bool{}
	for id, o := range s.Objects {
		if !seen[o.Class] && (o.Runs || s.uberdogs[id] != nil) {
			seen[o.Class] = true
			names = append(names, o.Class.Name())
		}
	}
	return names
}
