package messagedirector

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// A node has had the database role, and ends when another one has it already.
func TestGoneNodeEndsItsDatabaseRequests(t *testing.T) {
	resign := func(p *Participant) {
		p.Route([]wire.Message{control(&wire.RemoveChannels{Channels: []do.Channel{databaseRole}})})
	}
	for name, c := range map[string]struct {
		end  func(t *testing.T, asker, holder *Node, role *Participant)
		ends bool
	}{
		"it dies with the role": {ends: true, end: func(t *testing.T, asker, holder *Node, _ *Participant) {
			declareDead(t, asker, holder, asker.ID())
		}},
		"it dies after it has given up the role": {ends: true, end: func(t *testing.T, asker, holder *Node, role *Participant) {
			resign(role)
			require.NoError(t, role.Sync(t.Context()))
			declareDead(t, asker, holder, asker.ID())
		}},
		"it says goodbye while requests may be on their way": {ends: true, end: func(t *testing.T, asker, holder *Node, role *Participant) {
			var p *peer
			holder.locked(func() { p = holder.named(asker.ID()) })
			closed := make(chan error, 1)
			asker.locked(func() { // it hears nothing meanwhile
				resign(role)
				go func() { closed <- holder.Close(t.Context()) }()
				require.Eventually(t, func() bool {
					p.mu.Lock()
					defer p.mu.Unlock()
					return p.parting
				}, time.Minute, time.Millisecond)
			})
			require.NoError(t, <-closed)
		}},
		"it says goodbye after the last request": {end: func(t *testing.T, _, holder *Node, role *Participant) {
			resign(role)
			require.NoError(t, role.Sync(t.Context()))
			require.NoError(t, holder.Close(t.Context()))
		}},
	} {
		t.Run(name, func(t *testing.T) {
			d, n1 := serve(t, longLease)
			successor := d.Join("one")
			hosting(successor)
			settled(t, successor, databaseRole)
			d2, n2 := connect(t, n1, "two")
			role := d2.Join("two")
			settled(t, role, databaseRole)
			c.end(t, n1, n2, role)
			until(t, successor, func(m wire.Message) bool {
				b, ok := m.Body.(*wire.LinkLost)
				require.True(t, !ok || b.Ends(databaseRole) == c.ends, "%v", b)
				return ok
			})
		})
	}
}

// A node may hear of the next database role before it hears that the last one has ended. That one would refuse what the next one does.
func TestRequestGoesToOneDatabaseRole(t *testing.T) {
	d := newDirector(t)
	last, next := d.Join("last"), d.Join("next")
	last.Route([]wire.Message{subscribe(databaseRole)})
	next.Route([]wire.Message{subscribe(databaseRole)})
	d.Join("state").Route([]wire.Message{{To: []do.Channel{databaseRole}, From: asker, Body: &wire.DBCommit{Context: 1}}})
	require.Equal(t, 1, last.inbox.Stats().Depth+next.inbox.Stats().Depth)
}
