package do_test

import (
	"testing"

	. "github.com/otpd/otpd/do"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/evolve"
)

func classA(t *testing.T, body string) *Schema { return parse(t, "dclass A {\n"+body+"\n}") }

func TestMergeOfRemovedFields(t *testing.T) {
	const gold, gone, retired = "int8 Gold required db broadcast;\n", "//! gone;\n", "int8 Gold required db broadcast /*3 retired */;\n"
	const position = " required broadcast; //! position type=\"{X float32, Y float32}\"\n"
	for _, test := range []struct{ name, cluster, offered, running, waiting, err string }{
		{name: "removed", cluster: gold, offered: gone, running: retired, waiting: gold},
		{name: "removed again", cluster: retired, offered: gone, running: retired, waiting: retired},
		{name: "rolled back", cluster: retired, offered: gold, running: gold, waiting: retired},
		{name: "not known", cluster: retired, offered: "", running: retired, waiting: retired},
		{name: "only its place is left", cluster: gone, offered: gold, running: gold, waiting: retired},
		{name: "its name is needed", cluster: gold, offered: gone + "int64 Gold ram;", running: gone + "int64 Gold ram;"},
		{name: "its keyword is needed", cluster: gold + "blob P" + position, offered: gone + gone + "blob Q" + position, running: retired + gone + "blob Q" + position, waiting: gold + gone + "blob Q" + position},
		{name: "an event's name is taken", cluster: gone + "Say(int8);", offered: "Say(string);", running: gone + "Say(int8);"},
		{name: "a column's name is taken", cluster: gone + "int64 Gold ram;", offered: gold, err: "field 0 (Gold) is gone in the old schema, where another field has taken its name"},
		{name: "another field in its place", cluster: retired, offered: "int8 Debt required db broadcast;", err: "field 0 is int8 Gold"},
	} {
		cluster, offered := classA(t, test.cluster), classA(t, test.offered)
		running, err := evolve.Merge(cluster, offered)
		if test.err != "" {
			require.ErrorContains(t, err, test.err, test.name)
			continue
		}
		require.NoError(t, err, test.name)
		require.Equal(t, string(classA(t, test.running).Text()), string(running.Text()), test.name)
		if test.waiting != "" {
			waiting, err := evolve.Extend(cluster, offered)
			require.NoError(t, err, test.name)
			require.Equal(t, string(classA(t, test.waiting).Text()), string(waiting.Text()), test.name)
		}
	}
	s := classA(t, retired)
	require.Equal(t, classA(t, gold).Fingerprint(), s.Fingerprint())
	require.Equal(t, fields.RAM|fields.DB, evolve.Enforced(s).Class("A").FieldByName("Gold").Keywords)
	require.Equal(t, s.Text(), evolve.Enforced(s).Text())
}

func TestDifferencesSayWhoEnforcesATighterLimit(t *testing.T) {
	for _, test := range [][3]string{
		{`Pay(int8) clsend; //! reply="bool"`, `Pay(int8(1-9)) clsend; //! reply="bool"`, "the new release's AI refuses what clients send beyond it"},
		{"Say(int8) clsend airecv; //! rate=5", "Say(int8) clsend airecv; //! rate=1", "the new release's AI refuses what clients send beyond it"},
		{"Say(int8(0-5)) clsend airecv broadcast;", "Say(int8(1-9)) clsend airecv broadcast;", "other clients still receive it"},
		{"Say(int8) clsend broadcast;", "Say(int8) clsend broadcast; //! rate=1", "nobody enforces it"},
		{"int8 X ram clsend broadcast;", "int8(0-5) X ram clsend broadcast;", "sets back what clients set beyond it"},
	} {
		d := evolve.Differences(classA(t, test[0]), classA(t, test[1]))
		require.True(t, d[0].Tighter(), d)
		require.Contains(t, d[0].Text, test[2])
	}
	require.False(t, evolve.Differences(classA(t, "int8(0-5) X ram;"), classA(t, "int8 X ram;"))[0].Tighter())

	fit, why := evolve.Compare(classA(t, "int8 X ram;"), classA(t, "int8(1-5) X ram;"))
	require.Equal(t, evolve.Incompatible, fit)
	require.Contains(t, why, "its limits change the initial value from 0 to 1")

	// The cluster would have no pattern at all, and so pass on anything.
	const say = `Say(string) clsend broadcast; //! type="string(pattern \"`
	fit, _ = evolve.Compare(classA(t, say+`a+\")"`), classA(t, say+`b+\")"`))
	require.Equal(t, evolve.Incompatible, fit)
}
