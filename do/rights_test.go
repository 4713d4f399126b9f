package do_test

import (
	"strings"
	"testing"

	. "github.com/otpd/otpd/do"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do/dc"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/internal/class/evolve"
	"github.com/otpd/otpd/internal/class/rights"
)

type ruling struct {
	Note     string `do:"pattern='[^\\n]*/; //! x'"`
	Operator string
}

func schemaOfClass(t *testing.T, class any) *Schema {
	r := NewRegistry()
	require.NoError(t, r.Class(class))
	return r.Schema()
}

// ticketSchemas returns one class with and without operator=.
func ticketSchemas(t *testing.T) (tagged, plain *Schema) {
	{
		type Ticket struct {
			Object
			State string             `do:"required,db,operator=moderator"`
			Ask   Call[ruling, int8] `do:"ai,operator=support"`
			Close Message[ruling]    `do:"operator=moderator"`
		}
		tagged = schemaOfClass(t, Ticket{})
	}

	type Ticket struct {
		Object
		State string             `do:"required,db"`
		Ask   Call[ruling, int8] `do:"ai"`
		Close Message[ruling]
	}
	return tagged, schemaOfClass(t, Ticket{})
}

func TestRightsChangeNothingForClientsOrEarlierReleases(t *testing.T) {
	tagged, plain := ticketSchemas(t)
	require.Equal(t, plain.Fingerprint(), tagged.Fingerprint())
	require.Equal(t, string(plain.Text()), string(evolve.ForClients(tagged)))

	want, err := dc.BrowserSchema(plain)
	require.NoError(t, err)
	got, err := dc.BrowserSchema(tagged)
	require.NoError(t, err)
	require.Equal(t, string(want), string(got))

	// To an earlier release, the lines are comments like any other.
	asComments, err := ParseSchema([]byte(strings.ReplaceAll(string(tagged.Text()), decl.RightMark, "// unknown ")))
	require.NoError(t, err)
	require.Equal(t, string(plain.Text()), string(asComments.Text()))
}

func TestRightsSurviveTheTextOfASchema(t *testing.T) {
	tagged, _ := ticketSchemas(t)
	parsed, err := ParseSchema(tagged.Text())
	require.NoError(t, err)
	file, err := dc.Read(dc.Source{Name: "game.dc", Text: tagged.Text()})
	require.NoError(t, err)
	ofFile, _, err := file.Schema()
	require.NoError(t, err)

	for _, s := range []*Schema{parsed, ofFile} {
		require.Equal(t, string(tagged.Text()), string(s.Text()))

		class := s.Class("Ticket")
		require.Equal(t, "moderator", rights.Level(class.FieldByName("State")))
		actions := rights.Actions(class)
		require.Len(t, actions, 2)
		require.Equal(t, "support", actions[0].Level)
		require.Equal(t, actions[0].Arg.String(), actions[1].Arg.String())
	}
}

func TestTheReleaseThatRunsDecidesTheRights(t *testing.T) {
	tagged, plain := ticketSchemas(t)
	for _, pair := range [][2]*Schema{{tagged, plain}, {plain, tagged}} {
		cluster, offered := pair[0], pair[1]

		waiting, err := evolve.Extend(cluster, offered)
		require.NoError(t, err)
		require.Equal(t, string(cluster.Text()), string(waiting.Text()))

		running, err := evolve.Merge(cluster, offered)
		require.NoError(t, err)
		require.Equal(t, string(offered.Text()), string(running.Text()))
	}
}

func TestASubclassInheritsRightsUnlessItRedefinesTheField(t *testing.T) {
	type Ticket struct {
		Object
		State string           `do:"required,db,operator=viewer"`
		Text  string           `do:"required,db,operator=viewer"`
		Ask   Call[bool, bool] `do:"ai,operator=moderator"`
		Close Message[bool]    `do:"operator=moderator"`
	}
	type Appeal struct {
		Ticket
		Text string           `do:"required,db,redefines"`
		Ask  Call[bool, bool] `do:"ai,redefines"`
	}

	class := schemaOfClass(t, Appeal{}).Class("Appeal")
	require.Equal(t, "viewer", rights.Level(class.FieldByName("State")))
	require.Empty(t, rights.Level(class.FieldByName("Text")))
	require.Len(t, rights.Actions(class), 1)
	require.Equal(t, "Ticket", rights.Actions(class)[0].Class.Name())
}

type redactedText string

func (redactedText) MarshalText() ([]byte, error) { return []byte("***"), nil }

func TestWhatCannotBeOpenedToOperators(t *testing.T) {
	type SecretField struct {
		Object
		Pin string `do:"required,secret,operator=developer"`
	}
	type SecretMessage struct {
		Object
		Set Message[string] `do:"secret,operator=developer"`
	}
	type HiddenMember struct {
		Object
		Set Message[[]struct {
			Pin string `json:"-"`
		}] `do:"operator=support"`
	}
	type RedactedMember struct {
		Object
		Set Message[struct{ Pin redactedText }] `do:"operator=support"`
	}
	type ReusedName struct {
		Object
		Set Message[struct {
			Coins int8 `do:"was=Gold"`
			Gold  int8
		}] `do:"operator=support"`
	}
	type OnMember struct {
		Object
		Stats struct {
			HP int8 `do:"operator=support"`
		} `do:"required"`
	}
	type Typo struct {
		Object
		Name string `do:"required,operator=anybody"`
	}
	type ViewersCall struct {
		Object
		Do Call[bool, bool] `do:"ai,operator=viewer"`
	}
	type ViewersMessage struct {
		Object
		Do Message[bool] `do:"operator=viewer"`
	}
	type OnEvent struct {
		Object
		Do Event[bool] `do:"broadcast,operator=support"`
	}
	type OnAlarm struct {
		Object
		Do Alarm `do:"operator=support"`
	}
	type ToOwner struct {
		Object
		Do Call[bool, bool] `do:"ownrecv,operator=support"`
	}
	type Forged struct {
		Object
		Do Call[ruling, bool] `do:"ownsend,operator=support"`
	}

	for _, c := range []struct {
		class any
		why   string
	}{
		{SecretField{}, "choose one of secret and operator="},
		{SecretMessage{}, "choose one of secret and operator="},
		{HiddenMember{}, `Pin may hide a secret from operators by json:"-"`},
		{RedactedMember{}, "by MarshalText"},
		{ReusedName{}, "Gold is a member, and was the name of Coins"},
		{OnMember{}, "operator"},
		{Typo{}, "allowed are viewer, moderator, support, developer"},
		{ViewersCall{}, "viewers only read"},
		{ViewersMessage{}, "viewers only read"},
		{OnEvent{}, "is for state fields, calls and messages"},
		{OnAlarm{}, "an alarm cannot have operator="},
		{ToOwner{}, "a player answers"},
		{Forged{}, "a player could put any name"},
	} {
		require.ErrorContains(t, NewRegistry().Class(c.class), c.why, "%T", c.class)
	}
}
