package aicore

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/test/coretest"
	"github.com/otpd/otpd/wire"
)

// explanations turns dev mode on, and collects what it says about retries.
func (x *aiTest) explanations() *[]string {
	list := new([]string)
	x.a.Config.Dev = true
	x.a.Config.Explain = func(text string, _ ...any) { *list = append(*list, text) }
	return list
}

// retries returns the causes that have occurred, with their counts.
func (x *aiTest) retries() map[string]uint64 {
	counts := map[string]uint64{}
	for _, r := range x.a.Retries() {
		if r.Count > 0 {
			counts[r.Cause] = r.Count
		}
	}
	return counts
}

// deleteBefore has somebody else delete an object, so that a write of it is refused.
func (x *aiTest) deleteBefore(write wire.Body, a *coretest.AvatarAI) {
	x.step(&wire.Deleted{DO: a.ID(), Version: do.Version{Inc: 1, N: 9}})
	x.refuseWith(wire.CodeNoObject, write)
}

func TestRetriesOfARefusedHandlerAndOfItsFollowerHaveDifferentCauses(t *testing.T) {
	x, purse, door, _ := twoShards(t)
	said := x.explanations()
	x.do(func(context.Context) error { x.find(purse).Gold = 1; return nil })
	x.do(func(context.Context) error { x.find(door).HP = int16(x.find(purse).Gold); return nil })
	for range 2 {
		out := x.sent()
		x.refuseWith(wire.CodeConflict, out[0].Body)
		x.refuseWith(wire.CodeConflict, out[1].Body)
	}

	require.Equal(t, map[string]uint64{"conflict": 2, "earlier_refused": 2}, x.retries())
	require.Len(t, *said, 2, "once for each handler and cause")
	require.Contains(t, (*said)[0], "at the same time: Gold of Avatar "+purse.ID().String())
	require.Contains(t, (*said)[1], "which was refused: Gold of Avatar "+purse.ID().String())
	require.Len(t, x.a.Health().Retries, 2)
}

func TestRetryForASleepingZoneNamesTheZone(t *testing.T) {
	x, isle := newIsleWithCrabs(t)
	said := x.explanations()
	x.looksInto(isle.ID(), 20)

	require.Equal(t, map[string]uint64{"zone_asleep": 1}, x.retries())
	require.Len(t, *said, 1)
	require.Contains(t, (*said)[0], "asleep: zone "+zoneOf(isle, 20).String())
}

func TestOnlyDevModeExplainsARetry(t *testing.T) {
	x, purse, _, _ := twoShards(t)
	said := x.explanations()
	x.a.Config.Dev = false
	x.do(func(context.Context) error { x.find(purse).Gold = 1; return nil })
	x.refuseWith(wire.CodeConflict, x.one())

	require.Equal(t, map[string]uint64{"conflict": 1}, x.retries())
	require.Empty(t, *said)
}

// Runs that failed because an object went do not count, so the handler still has runs for an untracked change.
func TestHandlerWhoseObjectsWentDoesNotSendAFailedHandlersChange(t *testing.T) {
	x, all := crowded(t, 100)
	kept := all[70]
	x.do(func(context.Context) error {
		for _, a := range all[:2] {
			if x.a.Find(a.ID()) != nil {
				a.HP--
				return nil
			}
		}
		return x.a.Change(&kept.Object)
	})

	x.deleteBefore(x.one(), all[0])
	second := x.one()
	x.fail(func() { kept.Gold += 1000 })
	x.deleteBefore(second, all[1])

	require.Zero(t, kept.Gold)
	require.Empty(t, x.sent())
	require.Equal(t, map[string]uint64{"object_gone": 2, "untracked_change": 1}, x.retries())
}

func TestCallThatWaitsForAnotherObjectRunsWhenThatIsDeleted(t *testing.T) {
	x, purse, door, _ := twoShards(t)
	x.a.Objects[door.ID()].Inherit()
	x.Buy = func(_ context.Context, a *coretest.AvatarAI, _ coretest.Order) (coretest.Receipt, error) {
		x.a.Find(door.ID())
		a.Gold++
		return coretest.Receipt{}, nil
	}

	x.step(x.call(purse, 1, "key"))
	require.Empty(t, x.sent())
	require.Equal(t, map[string]uint64{"previous_process": 1}, x.retries())

	x.step(&wire.Deleted{DO: door.ID(), Version: do.Version{Inc: 1, N: 9}})
	x.accept(x.one())
	require.EqualValues(t, 1, purse.Gold)
}
