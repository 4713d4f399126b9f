package typescript

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

func onStream(f wire.Frame) arrival { return arrival{Frame: wire.AppendFrame(nil, f)} }

// datagramOf brings a value for the object of byWebTransport.
func datagramOf(serial uint16, x byte) arrival {
	return arrival{Frame: wire.AppendClientLatest(nil, 1, serial, 0, []byte{x}), Datagram: true}
}

// snapshots returns each kind of frame that has all values of the object of byWebTransport.
func snapshots(serial uint16, values fields.Map) []arrival {
	id, version := do.WellKnown(1), do.Version{Inc: 1}
	return []arrival{
		onStream(&wire.ClientEnter{Alias: 1, DO: id, Version: version, Serial: serial, Fields: values}),
		onStream(&wire.ClientEnterOwner{Alias: 1, DO: id, Version: version, Serial: serial, Fields: values}),
		onStream(&wire.ClientValues{Alias: 1, Serial: serial, Fields: values}),
	}
}

func TestNewerOfDatagramAndSnapshotStays(t *testing.T) {
	twenty := fields.MapOf(fields.Pair{Value: []byte{20}})
	for _, c := range []struct {
		name          string
		before, after arrival
		values        fields.Map
		want          []int64
	}{
		{"a datagram overtakes it", datagramOf(22, 22), datagramOf(21, 21), twenty, []int64{22}},
		{"the first value overtakes it", datagramOf(21, 21), datagramOf(22, 22), fields.EmptyMap(), []int64{21, 22}},
		{"it overtakes a datagram", datagramOf(18, 18), datagramOf(19, 19), twenty, []int64{18, 20}},
	} {
		t.Run(c.name, func(t *testing.T) {
			var sessions [][]arrival
			for _, snapshot := range snapshots(20, c.values) {
				sessions = append(sessions, []arrival{c.before, snapshot, c.after})
			}

			for i, got := range byWebTransport(t, sessions...) {
				require.Equal(t, c.want, got.Heard, "snapshot %d", i)
			}
		})
	}
}

// The counter goes on while the client hears nothing of an object, so the serials from before say nothing.
func TestDeclaredObjectReturnsWithAnySerial(t *testing.T) {
	got := byWebTransport(t, []arrival{
		onStream(&wire.ClientDeclare{Alias: 1, DO: do.WellKnown(1)}),
		datagramOf(1, 1),
		onStream(&wire.ClientLeave{Alias: 1, Reason: wire.LeaveMoved}),
		snapshots(40000, fields.MapOf(fields.Pair{Value: []byte{2}}))[0],
		datagramOf(40001, 3),
	})
	require.Equal(t, []int64{1, 2, 3}, got[0].Heard)
}
