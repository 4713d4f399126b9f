package aicore

import (
	"time"

	"github.com/otpd/otpd/wire"
)

// askLevelEvery is the time between two questions for the world's level, while that is below this release's.
const askLevelEvery = 5 * time.Second

// awaitLevel has the States asked again if one has answered with a lower level than this release speaks. Nobody tells
// an AI when an operator raises the level.
func (a *AI) awaitLevel(b *wire.Shard) {
	if wire.Level(b.Protocol) >= wire.NewestLevel || a.asksLevel {
		return
	}

	a.asksLevel = true
	a.Timers.After(askLevelEvery, func() {
		a.asksLevel = false
		a.askShards()
	})
}
