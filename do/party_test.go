package do_test

import (
	"testing"

	. "github.com/otpd/otpd/do"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/fields"
)

type avatarInParty struct {
	Object
	Party  uint32        `do:"required,db,broadcast,partyid"`
	Health int16         `do:"ram,party,ownsend"`
	Ping   Event[string] `do:"party,ownsend"`
}

// Programs of the first release read the schema of a game with parties. To them, party fields are fields that only AIs see.
func TestPartyIsInTheSchema(t *testing.T) {
	r := NewRegistry()
	require.NoError(t, r.Class(avatarInParty{}))
	text := r.Schema().Text()
	require.Contains(t, string(text), "Party required db broadcast /*! partyid */;")
	require.Contains(t, string(text), "Health ram ownsend /*! party */;")
	s, err := ParseSchema(text)
	require.NoError(t, err)
	require.Equal(t, r.Schema().Fingerprint(), s.Fingerprint())
	require.Equal(t, "Party", s.Classes()[0].Marked(fields.PartyID).Name)
}

func TestWrongParties(t *testing.T) {
	const id = "uint32 Party required broadcast /*! partyid */;\n"
	for text, want := range map[string]string{
		"int8 HP ram /*! party */;":                           "field HP: wrong schema: party needs another field of C with partyid",
		"S() /*! party */;":                                   "field S: wrong schema: party needs another field of C with partyid",
		id + "int8 HP ram broadcast /*! party */;":            "choose one",
		id + "int8 HP ram clsend /*! party */;":               "use ownsend",
		id + "int8 HP ram /*! party */; //! latest":           "not with party",
		id + "int8 HP db /*! party */;":                       "party needs required or ram",
		id + "S() ownsend /*! party */; //! reply=int8":       "a call goes to one process",
		id + "uint32 Q required broadcast /*! partyid */;":    "C has another partyid field",
		"uint32 P required /*! partyid */;":                   "partyid needs required and broadcast",
		"string P required broadcast /*! partyid */;":         "partyid needs the type uint32 or uint64",
		"uint32 P required broadcast ownsend /*! partyid */;": "AIs say who is in a party",
		"uint32 P required broadcast /*! party partyid */;":   "choose one",
	} {
		_, err := ParseSchema([]byte("dclass C {\n" + text + "\n};"))
		require.ErrorIs(t, err, ErrSchema, text)
		require.ErrorContains(t, err, want, text)
	}
}
