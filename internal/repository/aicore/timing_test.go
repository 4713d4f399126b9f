package aicore

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/rules/interval"
	"github.com/otpd/otpd/internal/test/coretest"
	"github.com/otpd/otpd/wire"
)

func TestOlderDaemonIsToldOfNoQueueAndNoSlowTick(t *testing.T) {
	for protocol, told := range map[uint64]bool{interval.Protocol - 1: false, interval.Protocol: true} {
		x := newIsleTest(t)
		x.step(&wire.Shard{Protocol: protocol, Partitions: []do.Partition{0, 1}})
		raft := placed[Raft](x, "raft", coretest.StreetAt)
		placed[Crab](x, "crab", coretest.StreetAt)
		x.a.StartTicks(500*time.Millisecond, func(context.Context, time.Duration) error {
			repository.FindAll[Crab](&x.a.State)[0].Pos.X++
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
		require.Equal(t, told, queue)
		require.Equal(t, map[bool]int{true: 3}[told], slow, "the first of four steps may be a push")
	}
}
