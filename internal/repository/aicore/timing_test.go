package aicore

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/test/coretest"
)

func TestAgentsAreToldOfAQueueAndOfASlowTick(t *testing.T) {
	x := newIsleTest(t)
	raft := placed[Raft](x, "raft", coretest.StreetAt)
	placed[Crab](x, "crab", coretest.StreetAt)
	x.a.StartTicks(500*time.Millisecond, func(context.Context, time.Duration) error {
		FindAll[Crab](x.a)[0].Pos.X++
		for in := range raft.Helm.Take() {
			raft.Body.X += float32(in.By)
		}
		return nil
	})

	inputs := make([]int64, 60)
	for i := range inputs {
		inputs[i] = 1
	}
	x.press(raft.ID(), 1, inputs...)

	queue, slow := false, 0
	for _, line := range x.wait(2 * time.Second) {
		queue = queue || line == "InputsWait raft"
		if strings.HasPrefix(line, "SlowSteps") {
			slow++
		}
	}
	require.True(t, queue)
	require.Equal(t, 3, slow, "the first of four steps may be a push")
}
