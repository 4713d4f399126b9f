package daemon

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestVariablesAreExpanded(t *testing.T) {
	getenv := func(name string) string { return map[string]string{"A": "one", "B": "${A}"}[name] }
	for text, want := range map[string]string{
		"${A}": "one", "x${A}y${A}": "xoneyone", "$A": "one", "$A/data": "one/data", "${B}": "${A}", "${C:-two}": "two", "${C:-}": "",
		"$${A}": "${A}", "$$A": "$A", "pa$$word": "pa$$word", "pa$A": "pa$A", "$ecret": "$ecret",
	} {
		got, err := expand(text, getenv)
		require.NoError(t, err, text)
		require.Equal(t, want, got, text)
	}
	for text, why := range map[string]string{"${C}": "C is not set", "$C": "C is not set", "${A": "write a variable as", "${A:?}": "write a variable as"} {
		_, err := expand(text, getenv)
		require.ErrorContains(t, err, why, text)
	}
}

func FuzzExpand(f *testing.F) {
	f.Add("${A:-b}$${C}$D/")
	f.Fuzz(func(t *testing.T, text string) {
		got, err := expand(text, func(string) string { return "" })
		if !strings.Contains(text, "$") {
			require.NoError(t, err)
			require.Equal(t, text, got)
		}
	})
}

func TestDatabasePasswordsAreHidden(t *testing.T) {
	for url, want := range map[string]string{
		"postgres://ann@db:5432/game":                   "postgres://ann@db:5432/game",
		"postgres://ann:secret@db/game?sslmode=require": "postgres://ann:xxxxx@db/game?sslmode=require",
		"postgresql://ann:12/se#cr@et@db/game":          "postgresql://ann:xxxxx@db/game",
		"postgres://db/game?user=ann&password=sec&ret":  "postgres://db/game?user=ann&password=xxxxx",
		"postgres://db:5432/game?sslpassword=sec@ret":   "xxxxx",
		"postgres://db/game?pass%77ord=secret":          "postgres://db/game?pass%77ord=xxxxx",
		"postgres://db/game?password =secret":           "postgres://db/game?password =xxxxx",
		"host=db password=secret":                       "xxxxx",
	} {
		require.Equal(t, want, WithoutPassword(url))
	}
}
