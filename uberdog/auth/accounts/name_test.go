package accounts

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/otpd/otpd/internal/stored/accountrow"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/wire"
)

func TestNamesOfAllScripts(t *testing.T) {
	for name, want := range map[string]string{
		"Иван":                  "иван",
		"Zoë":                   "zoë",
		"Zoe\u0308":             "zoë", // composed otherwise
		"Ｆｌｉｐｐｙ":                "flippy",
		"李娜":                    "李娜",
		"민수":                    "민수",
		"さくら":                   "さくら",
		"علی":                   "علی",
		"יעל7":                  "יעל7",
		"राजेश्वरी":             "राजेश्वरी",
		"สมชาย":                 "สมชาย",
		"Ξανθίππη-Αλεξάνδρα_24": "ξανθίππη-αλεξάνδρα_24",
	} {
		got, err := accountrow.Spelled(name)
		require.NoError(t, err, name)
		require.Equal(t, want, got)
		require.LessOrEqual(t, len(accountrow.Key(got)), 24, "the column has no room for more")
	}
	for _, name := range []string{
		"", "x", "李", "7up", "-a", "a b", "a\u00a0b", "a.b", "a\x00b", "~anybody", "=key", "a\u200bb", "a\u202eb", "☃man", "x²", "\xff\xfe",
		strings.Repeat("я", 25), "\u0301ab",
	} {
		_, err := accountrow.Spelled(name)
		require.ErrorIs(t, err, wire.CodeValue, "%q", name)
		require.ErrorContains(t, err, "a name has 2 to 24 letters")
	}
}

func TestLookalikesHaveOneKey(t *testing.T) {
	for _, names := range [][]string{
		{"capa", "сара"}, {"paypal", "раураl", "pаypal"}, {"ismail", "ısmail"}, {"ива\u0306н", "ивӑн"}, {"οδος", "оδоς"},
	} {
		for _, name := range names[1:] {
			require.Equal(t, accountrow.Key(names[0]), accountrow.Key(name), "%s %s", names[0], name)
		}
	}
	keys := map[string]string{}
	for _, name := range []string{"jose", "josé", "иван", "ивана", "ivan", "李娜", "李明", "zoe", "zoë"} {
		require.Empty(t, keys[accountrow.Key(name)], name)
		keys[accountrow.Key(name)] = name
	}
}

// Every name that could be registered before there were others is found by itself.
func TestPlainNamesAreTheirOwnKey(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		name := rapid.StringMatching(`[A-Za-z][A-Za-z0-9_-]{2,23}`).Draw(t, "name")
		got, err := accountrow.Spelled(name)
		require.NoError(t, err)
		require.Equal(t, strings.ToLower(name), got)
		require.Equal(t, got, accountrow.Key(got))
	})
}

func TestAccountsWithNamesOfAllScripts(t *testing.T) {
	w := newWorld(t)
	made, err := w.OnRegister(t.Context(), auth.Credentials{Name: "Сара", Password: "correct horse"})
	require.NoError(t, err)
	require.Equal(t, "сара", made.Name)
	w.as(2)
	_, err = w.OnRegister(t.Context(), auth.Credentials{Name: "Capa", Password: "correct horse"})
	require.ErrorIs(t, err, wire.CodeUnique)
	who, err := w.OnLogin(t.Context(), auth.Credentials{Name: "САРА", Password: "correct horse"})
	require.NoError(t, err)
	require.Equal(t, made, who)

	w.as(3)
	long := strings.Repeat("я", 24)
	made, err = w.OnRegister(t.Context(), auth.Credentials{Name: long, Password: "correct horse"})
	require.NoError(t, err)
	require.Equal(t, long, made.Name)
	for _, name := range []string{long, accountrow.Key(long)} {
		a, err := w.accountByName(t.Context(), name)
		require.NoError(t, err)
		require.Equal(t, made.Account, a.id)
	}
}
