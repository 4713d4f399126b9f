package player

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

func TestDueHasWhatTheGameReplays(t *testing.T) {
	type answer struct {
		Value  Ride
		Inputs []Pedal
	}
	w := newWorld(t)
	g := w.enter(&w.kart.Object)
	g.ok(`"do":"predict","id":"#4"`)
	frame := g.ok(`"do":"draw"`)

	release := make(chan struct{})
	held := make(chan struct{})
	require.NoError(t, w.ai.Do(func(context.Context) error { close(held); <-release; return nil }))
	<-held
	g.ok(`"do":"input","id":"#4","value":{"X":2}`)
	g.ok(`"do":"predict","id":"#4"`)
	second := g.ok(`"do":"input","id":"#4","value":{"X":3}`)
	due := parse[answer](t, g.ok(`"do":"due","id":"#4"`))
	close(release)

	require.Equal(t, "2", second, "a second predict keeps the numbers")
	require.Zero(t, due.Value)
	require.Len(t, due.Inputs, 2)
	require.EqualValues(t, 3, due.Inputs[1].X)
	require.InDelta(t, parse[struct{ Now float64 }](t, frame).Now, due.Inputs[1].Seen.UnixMilli(), 1.001)

	g.next(`"Input":2`)
	require.Equal(t, answer{Ride{X: 5, Input: 2}, []Pedal{}}, parse[answer](t, g.ok(`"do":"due","id":"#4"`)))
}

func TestPositionsAreSampledAndInterpolated(t *testing.T) {
	spot := do.New[Hero]().Class().FieldByName("Spot")
	s := shape{spot, spot}
	encode := func(text string) []byte {
		var v any
		require.NoError(t, fields.ParseJSON([]byte(text), &v))
		value, err := field(s).parse(v, nil)
		require.NoError(t, err)
		return value
	}

	from := s.Sample(encode(`{"X":1,"Heading":350,"At":"1970-01-01T00:00:01.5Z","Teleports":3}`))
	to := s.Sample(encode(`{"X":5,"Heading":30,"Teleports":7}`))
	require.InDelta(t, 1500, from.At, 0)
	require.Equal(t, 3, from.Teleports)

	text := s.Between(from.Value, to.Value, 0.5).(position).appendJSON(nil)
	want := Spot{X: 3, Heading: 10, At: time.UnixMilli(1500).UTC(), Teleports: 3}
	require.Equal(t, want, parse[Spot](t, string(text)))
}

func TestFlightGoesOnAfterItsPath(t *testing.T) {
	c, err := parseCommand([]byte(`{"do":"input","launch":[{"path":[{"X":0},{"X":10},{"X":12}],"every":100}]}`))
	require.NoError(t, err)
	f, err := c.Launch[0].parse(do.New[Hero]().Class())
	require.NoError(t, err)

	for age, x := range map[float64]float64{0: 0, 50: 5, 150: 11, 400: 16} {
		require.InDelta(t, x, f.at(age).(position).number("X"), 1e-9)
	}
}

func TestInputsEndWithTheOwnership(t *testing.T) {
	w := newWorld(t)
	g := w.enter(&w.kart.Object)
	g.ok(`"do":"open","parent":"#2","zones":[1]`)
	g.ok(`"do":"predict","id":"#4","rate":5`)
	g.ok(`"do":"input","id":"#4","value":{"X":2}`) // waits for the rest of its packet

	w.do(func(ctx context.Context) error { return w.ai.SetOwner(ctx, kartID, do.Channel{}) })
	g.next(`"owned":false,"saw":"update"`)
	require.Contains(t, g.ok(`"do":"due","id":"#4"`), `"inputs":[]`)
}

func TestPredictionIsHeldUntilItsParentIsKnown(t *testing.T) {
	w := newWorld(t)
	g := w.enter(&w.kart.Object)
	g.ok(`"do":"predict","id":"#4"`)
	for !strings.Contains(g.ok(`"do":"draw"`), `"predicted":true}`) {
		continue
	}

	w.do(func(context.Context) error {
		w.kart.Ride = Ride{X: 7, Teleports: 16} // as when it boards a ship
		return nil
	})
	g.next(`"Teleports":16`)
	require.Regexp(t, `"X":0.0.*"held":true`, g.ok(`"do":"draw","still":true`))
}
