package do_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/do/dc"
)

func TestEarlierNamesAreInTheTextAndInNoFingerprint(t *testing.T) {
	plain, renamed := do.NewRegistry(), do.NewRegistry()
	{
		type Chest struct {
			do.Object `do:"private"`
			Stock     map[string][]struct{ At struct{ X float32 } } `do:"required,db"`
		}
		require.NoError(t, plain.Class(Chest{}))
	}
	type Point struct {
		X float32 `do:"was=East"`
	}
	type Item struct {
		At Point `do:"was=Pos"`
	}
	type Chest struct {
		do.Object `do:"was=Box,private"`
		Stock     map[string][]Item `do:"required,db,secret,was=Items"`
	}
	require.NoError(t, renamed.Class(Chest{}))
	s := renamed.Schema()
	require.Equal(t, "Box", s.Class("Chest").Was())
	require.Equal(t, map[string]string{"": "Items", "At": "Pos", "At.X": "East"}, s.Class("Chest").FieldByName("Stock").Was)
	require.Equal(t, plain.Schema().Fingerprint(), s.Fingerprint())

	parsed, err := do.ParseSchema(s.Text())
	require.NoError(t, err)
	require.Equal(t, string(s.Text()), string(parsed.Text()))
	file, err := dc.Read(dc.Source{Name: "game.dc", Text: s.Text()})
	require.NoError(t, err)
	parsed, _, err = file.Schema()
	require.NoError(t, err)
	require.Equal(t, string(s.Text()), string(parsed.Text()))
}

func TestWrongEarlierNames(t *testing.T) {
	for text, want := range map[string]string{
		`dclass A /*3 was="A" */ {};`:                                       "the present name",
		`dclass A /*3 was="Z" */ {}; dclass B /*3 was="Z" */ {};`:           "only one class",
		`dclass A { int8 X db /*3 was="Z" */; int8 Y db /*3 was="Z" */; };`: "only one gets the values",
		`dclass A { int8 X db /*3 was="a b" */; };`:                         "no name",
		`dclass A { int8 X db /*3 was="M:N" */; };`:                         "no member M",
		`dclass A { int8 X db /*3 was=Z */; };`:                             "in quotes",
		`dclass A { Hit(int8) broadcast /*3 was="Z" */; };`:                 "only state fields",
	} {
		_, err := do.ParseSchema([]byte(text))
		require.ErrorContains(t, err, want, text)
	}
}
