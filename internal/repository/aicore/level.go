package aicore

import (
	"time"

	"github.com/otpd/otpd/wire"
)

// askLevelEvery is the time between two questions for the world's level, while that is below this release's.
const askLevelEvery = 5 * time.Second

// awaitLevel has the States asked again if one has answered with a lower level than this release speaks. Nobody tells
// an AI when an operator raises the level.
func (s *State) awaitLevel(b *wire.Shard) {
	if wire.Level(b.Protocol) >= wire.NewestLevel || s.asksLevel {
		return
	}

	s.asksLevel = true
	s.Timers.After(askLevelEvery, func() {
		s.asksLevel = false
		s.askShards()
	})
}
