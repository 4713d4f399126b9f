package sim

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// A player may go with the objects of a dead AI. That excuses no deletion in the dungeon of a live AI.
func TestSweepOfADeadAIHidesNoAutodelete(t *testing.T) {
	w := emptyWorld(1, Options{})
	id := func(n uint64) do.ID { return do.NewID(1, 1, n) }
	state := do.ControlOf(do.RoleStateServer, id(1))
	dead, alive, player := do.AI(id(2)), do.AI(id(3)), do.Session(id(4))
	_, err := w.net.table.Apply(w.net.table.Join("alive"), &wire.AddChannels{Channels: []do.Channel{alive}})
	require.NoError(t, err)

	deletes := func(object, parent do.ID, to ...do.Channel) {
		deleted := &wire.Deleted{DO: object, Location: do.Location{Parent: parent, Zone: 1}}
		w.observeDungeons(wire.Message{To: to, From: state, Body: deleted})
	}

	swept, raft, avatar := id(10), id(11), id(12)
	order := &wire.DeleteAIObjects{AI: dead}
	w.observeDungeons(wire.Message{To: []do.Channel{do.ObjectChannel(swept)}, From: state, Body: order})
	deletes(swept, do.ID{}, dead)
	deletes(raft, swept, alive)
	deletes(avatar, raft, player, alive)
	require.Empty(t, w.problems)

	other := id(20)
	deletes(other, do.ID{}, alive)
	deletes(avatar, other, player, alive)
	require.Len(t, w.problems, 1)
}
