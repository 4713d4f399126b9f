package fields

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// The table is the documentation of package do under "Keywords", word by word.
func TestKeywordsSayWhoHearsSeesAndSets(t *testing.T) {
	names := []struct {
		name string
		r    Relation
	}{{"views", Views}, {"owns", Owns}, {"runs", Runs}, {"enters", Enters}}
	who := func(in func(Relation) bool) string {
		var out []string
		for _, n := range names {
			if in(n.r) {
				out = append(out, n.name)
			}
		}
		return strings.Join(out, " ")
	}
	for _, test := range []struct{ keywords, told, handles, shown, sets string }{
		{"ram", "runs", "", "runs", ""},
		{"db", "", "", "runs", ""},
		{"ram latest", "", "", "runs", ""},
		{"ram db latest", "runs", "", "runs", ""},
		{"ram latest airecv", "runs", "runs", "runs", ""},
		{"ram broadcast", "views owns runs", "views", "views owns runs", ""},
		{"ram broadcast latest", "views owns", "views", "views owns runs", ""},
		{"ram broadcast watched", "views runs", "views", "views owns runs", ""},
		{"db broadcast", "views", "views", "views owns runs", ""},
		{"ram clrecv", "runs", "", "views owns runs", ""},
		{"ram ownrecv ownsend", "owns runs", "owns", "owns runs", "owns"},
		{"ram broadcast clsend", "views owns runs", "views", "views owns runs", "views owns runs enters"},
		{"required broadcast open", "views owns runs enters", "views enters", "views owns runs", ""},
		{"broadcast airecv", "views runs", "views runs", "views owns runs", ""},
		{"ram party ownsend", "views owns runs", "views", "views owns runs", "owns"},
		{"required broadcast partyid", "views owns runs", "views", "views owns runs", ""},
	} {
		k, err := ParseKeyword(test.keywords)
		require.NoError(t, err)
		require.Equal(t, test.told, who(k.Audience().Any), "told of %s", test.keywords)
		require.Equal(t, test.handles, who(k.Handlers().Any), "handlers of %s", test.keywords)
		require.Equal(t, test.shown, who(k.ShownTo), "shown %s", test.keywords)
		require.Equal(t, test.sets, who(k.SettableBy), "may set %s", test.keywords)
	}
}

// To a client outside of the object's party, a party field is like one of an object that it does not see.
func TestPartyFieldsAreForTheParty(t *testing.T) {
	for keywords, told := range map[string]bool{"ram party": false, "ram broadcast": true, "ram": false} {
		k, err := ParseKeyword(keywords)
		require.NoError(t, err)
		require.Equal(t, told, k.ToldTo(Views|Outside), keywords)
		require.Equal(t, told, k.ShownTo(Views|Outside), keywords)
		require.Equal(t, keywords != "ram", k.ToldTo(Views), keywords)
		require.Equal(t, keywords != "ram", k.ShownTo(Views), keywords)
	}
	require.True(t, (RAM | Party | OwnRecv).ToldTo(Owns|Outside), "an owner hears by ownrecv in any case")
}
