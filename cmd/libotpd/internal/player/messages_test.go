package player

import (
	"encoding/json"
	"math"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

func TestMessagesAreWhatMarshalMakes(t *testing.T) {
	m := message{
		"saw": "say \"hi\"\x00", "id": do.NewID(1, 2, 3), "parent": do.ID{}, "n": int64(-1), "ok": nil,
		"values": message{"B": json.RawMessage(`{"X":1.0}`), "A": message{}}, "changed": []string{"B"},
	}
	want, err := json.Marshal(m)
	require.NoError(t, err)

	got, err := appendJSON(nil, m)
	require.NoError(t, err)
	require.Equal(t, string(want), string(got))

	_, err = appendJSON(nil, message{"ok": message{"now": math.NaN()}})
	require.Error(t, err)
}

func parsePosition(t *testing.T, typ, text string) position {
	parsed, err := fields.ParseType(typ)
	require.NoError(t, err)

	var v any
	require.NoError(t, fields.ParseJSON([]byte(text), &v))
	spot := do.New[Hero]().Class().FieldByName("Spot")
	value, err := wire.ParseFieldJSON(withType(spot, parsed), v)
	require.NoError(t, err)
	return positionOf(parsed, value)
}

func TestAFrameHasAllMembersOfItsPositions(t *testing.T) {
	const mixed = `{"Pose":"a \"bow\"","X":1.0,"Path":[1.5,2.0],"Y":"NaN","At":"1970-01-01T00:00:02Z","Input":7}`
	walker := parsePosition(t, "{Pose string, X float64, Path []float32, Y float64, At time, Input uint32}", mixed)
	require.InDelta(t, 2000, walker.at, 0)

	const packed = `{"X":-1.5,"Y":2.0}`
	arrow := parsePosition(t, "{X float32 as int16/10, Y float32 as int16/10}", packed)

	frame := []drawn{
		{key: 1, id: heroID, class: "Hero", parent: landID, position: walker, predicted: true, held: true},
		{key: 2, class: "Arrow", position: arrow},
	}
	want := `[{"key":1,"id":"#3","class":"Hero","parent":"#2","position":` + mixed + `,"predicted":true,"held":true},` +
		`{"key":2,"class":"Arrow","parent":"none","position":` + packed + `}]`
	require.Equal(t, want, string(appendFrame(nil, frame)))
	require.Equal(t, "[]", string(appendFrame(nil, nil)))
}
