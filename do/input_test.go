package do_test

import (
	"regexp"
	"strings"
	"testing"

	. "github.com/otpd/otpd/do"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/class/evolve"
)

type pedal struct{ Down bool }

type ride struct {
	X     float32
	Input uint32
}

type Cart struct {
	Object
	Pedal Input[pedal]     `do:"rate=30"`
	Ride  ride             `do:"required,broadcast,predicted"`
	Sell  Call[bool, bool] `do:"ownsend,timeout=90s"`
}

func TestInputsAndTimeoutsInTheSchema(t *testing.T) {
	t.Parallel()
	text := string(SchemaOf(New[Cart]().Class()).Text())
	require.Contains(t, text, "Pedal ram ownsend airecv /*2 input */; //! latest rate=30 ")
	require.Contains(t, text, "Ride required broadcast ownrecv /*2 predicted */; //! latest ")
	require.Contains(t, text, `ownsend /*2 timeout="1m30s" */;`)
	parse := func(text string) *Schema {
		s, err := ParseSchema([]byte(text))
		require.NoError(t, err)
		return s
	}
	s := parse(text)
	require.Equal(t, text, string(s.Text()))

	_, err := evolve.Merge(s, parse(strings.Replace(text, "rate=30", "rate=60", 1)))
	require.ErrorIs(t, err, ErrIncompatible, "the rate is the length of a step")
	merged, err := evolve.Merge(parse(regexp.MustCompile(` /\*2 timeout.*?\*/`).ReplaceAllString(text, "")), s)
	require.NoError(t, err)
	require.Equal(t, text, string(merged.Text()), "a call can get a timeout later")

	for change, want := range map[[2]string]string{
		{" rate=30", ""}:                            "needs its steps per second",
		{"rate=30", "rate=129"}:                     "from 1 to 128",
		{"/*2 input */", ""}:                        "and the other way round",
		{"/*2 predicted */", ""}:                    "needs a field with the keyword predicted",
		{"Pedal ram", "Pedal ram db"}:               "no other keyword",
		{"First", "Last"}:                           "a do.Input of a struct",
		{"Input uint32", "Input uint16"}:            "the member Input uint32",
		{"ownrecv /*2", "ownrecv ownsend /*2"}:      "only AIs set",
		{"ownrecv /*2", "/*2"}:                      "needs ownrecv",
		{"2 predicted", `2 predicted timeout="1s"`}: "only calls have a timeout",
		{"1m30s", "2h"}:                             "at most 1h",
		{"1m30s", "soon"}:                           "want a time in quotes",
	} {
		_, err := ParseSchema([]byte(strings.Replace(text, change[0], change[1], 1)))
		require.ErrorContains(t, err, want, change)
	}
}

func TestWrongInputMembers(t *testing.T) {
	t.Parallel()
	type Untagged struct {
		Object
		Pedal Input[pedal]
	}
	type NoInput struct {
		Object
		Pedal pedal `do:"input,rate=30"`
	}
	type Twice struct {
		Cart
		Brake Input[pedal] `do:"rate=30"`
	}
	require.ErrorContains(t, NewRegistry().Class(Untagged{}), `like do:"rate=30"`)
	require.ErrorContains(t, NewRegistry().Class(NoInput{}), "of the type do.Input")
	require.ErrorContains(t, NewRegistry().Class(Twice{}), "another input field, Pedal")
}
