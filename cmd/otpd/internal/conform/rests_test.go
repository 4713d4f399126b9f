package conform

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestRestsCountFromTheHeartbeat(t *testing.T) {
	// Times are in milliseconds after the heartbeat.
	for name, c := range map[string]struct {
		period, pong int
		sends        []int
		want         int
	}{
		"a quick machine":        {period: 4000, pong: 1, sends: []int{26}, want: 3},
		"a busy machine":         {period: 4000, pong: 150, sends: []int{400}, want: 3},
		"no rest":                {period: 2000, pong: 1, sends: []int{26}},
		"a ping of its own":      {period: 4000, pong: 1, sends: []int{26, 350}},
		"a ping late in a rest":  {period: 4000, pong: 1, sends: []int{26, 3500}},
		"a beat, and no receipt": {period: 4000, pong: 1, sends: []int{2000}},
	} {
		t.Run(name, func(t *testing.T) {
			var r rests
			at := func(round, after int) time.Time { return time.UnixMilli(int64(round*c.period + after)) }
			for round := range 3 {
				r.hear(at(round, 0))
				r.tell(at(round, c.pong))
				for _, after := range c.sends {
					r.hear(at(round, after))
				}
			}
			r.hear(at(3, 0))
			require.Equal(t, c.want, r.count)
		})
	}
}
