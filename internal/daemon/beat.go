package daemon

import (
	"fmt"
	"time"

	"github.com/otpd/otpd/clientagent"
	"github.com/otpd/otpd/internal/operator/when"
)

// parseBeat turns the setting beat into the BeatAbove and Beat of a clientagent.Config.
func parseBeat(text string) (above int, period time.Duration, err error) {
	switch text {
	case "", "auto":
		return clientagent.DefaultBeatAbove, 0, nil
	case "off":
		return 0, 0, nil
	}

	period, err = when.Duration(text)
	if err != nil || period < clientagent.MinBeat || period > clientagent.MaxBeat {
		return 0, 0, fmt.Errorf("%q is not auto, off, or a time between %v and %v",
			text, clientagent.MinBeat, clientagent.MaxBeat)
	}
	return clientagent.DefaultBeatAbove, period, nil
}
