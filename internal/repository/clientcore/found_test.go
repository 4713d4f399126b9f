package clientcore

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/test/coretest"
	"github.com/otpd/otpd/wire"
)

// What the simulation found, in its smallest form.

// A field that somebody removed has no value any more, also under a write in flight (rule 70).
func TestRule70RemovedFieldHasNoValue(t *testing.T) {
	x := newClientTest(t)
	a := x.enter(1, 1, false, "Name", "Flippy", "Mood", "sad")
	mood := x.class.FieldByName("Mood").Number
	x.feed(&wire.ClientUpdate{Alias: 1, Field: mood, Value: fields.AppendNil(nil)})
	require.Empty(t, a.Mood)
	require.False(t, a.IsSet(&a.Mood))

	a.Mood = "glad"
	require.NoError(t, a.Save())
	set := x.sent()[0].(*wire.ClientSet)
	x.feed(&wire.ClientUpdate{Alias: 1, Field: mood, Value: fields.AppendNil(nil)}, &wire.ClientRefused{Context: set.Context, Alias: 1, Code: wire.CodeDenied})
	require.False(t, a.IsSet(&a.Mood))
}

// An interest that the agent closes while an operation that opens it again is on its way stays open.
func TestClosedWhileItChanges(t *testing.T) {
	x := newClientTest(t)
	h, err := x.c.AddInterest(coretest.Street, 20)
	require.NoError(t, err)
	add := x.sent()[0].(*wire.ClientAddInterest)
	x.feed(&wire.ClientInterestDone{Context: add.Context, Handle: add.Handle})
	require.NoError(t, h.Alter(coretest.Street, 21))
	alter := x.sent()[0].(*wire.ClientAddInterest)
	x.feed(&wire.ClientInterestOpened{Handle: add.Handle, Parent: coretest.Street, Zones: []do.Zone{20}, Closed: true})
	require.False(t, h.Closed())
	x.feed(&wire.ClientInterestDone{Context: alter.Context, Handle: add.Handle})
	done, err := h.Done()
	require.True(t, done)
	require.NoError(t, err)
}

// A client's set of a reviewed field is done when the object has left and entered again: what the AI made of the value was
// told behind the entry, and stays.
func TestReviewedValueOfTheRecordBefore(t *testing.T) {
	x := newClientTest(t)
	a := x.enter(1, 1, false, "Name", "Flippy")
	a.Title, a.Mood = "sir", "glad"
	require.NoError(t, a.Save())
	set := x.sent()[0].(*wire.ClientSet)
	x.feed(&wire.ClientLeave{Alias: 1, Reason: wire.LeaveInterest})
	b := x.enter(1, 1, false, "Name", "Flippy")
	x.feed(&wire.ClientUpdates{Alias: 1, Fields: coretest.Values(t, x.class, "Title", "Sir", "Mood", "glad")})
	x.feed(&wire.ClientDone{Context: set.Context, Version: do.Version{Inc: 1, N: 9}})
	require.Equal(t, "Sir", b.Title)
	require.Equal(t, "glad", b.Mood)
}
