package do_test

import (
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/do/dc"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/evolve"
	"github.com/otpd/otpd/internal/class/persist"
)

func indexedHero(t *testing.T, body string) *do.Schema {
	t.Helper()
	s, err := do.ParseSchema([]byte("dclass Hero {\n" + body + "\n};"))
	require.NoError(t, err)
	return s
}

// withoutAdded returns a text without the indexes that stand in comments.
func withoutAdded(text []byte) string {
	return regexp.MustCompile(` /\*3 .*? \*/`).ReplaceAllString(string(text), "")
}

func TestAnIndexIsAddedAndDroppedWithoutAStop(t *testing.T) {
	without, with := indexedHero(t, "int32 Level db;"), indexedHero(t, "int32 Level db; //! index")
	for _, releases := range [][2]*do.Schema{{without, with}, {with, without}} {
		first, second := releases[0], releases[1]
		cluster, err := evolve.Merge(first, second)
		require.NoError(t, err)
		require.Equal(t, string(first.Text()), withoutAdded(cluster.Text()))
		firstJSON, err := dc.BrowserSchema(first)
		require.NoError(t, err)
		clusterJSON, err := dc.BrowserSchema(cluster)
		require.NoError(t, err)
		hash := regexp.MustCompile(`"hash":"\w+"`)
		require.Equal(t, string(hash.ReplaceAll(firstJSON, nil)), string(hash.ReplaceAll(clusterJSON, nil)))

		for _, program := range releases {
			again, err := evolve.Merge(cluster, program)
			require.NoError(t, err)
			require.Same(t, cluster, again)
		}

		read, err := do.ParseSchema(evolve.Unguarded(cluster))
		require.NoError(t, err)
		require.True(t, read.Class("Hero").FieldByName("Level").Keywords.Has(fields.Index), "either release can query")
	}
}

func TestAClusterKeepsEachIndexOverTwoFields(t *testing.T) {
	const rest = "\nint32 XP db; //! index\nint32 Gold db; //! index"
	cluster, err := evolve.Merge(indexedHero(t, `int32 Level db /*3 thenby="XP" */; //! index`+rest),
		indexedHero(t, `int32 Level db /*3 thenby="Gold" */; //! index`+rest))
	require.NoError(t, err)
	require.Equal(t, []string{"XP", "Gold"}, persist.Indexes(cluster.Class("Hero").FieldByName("Level")).ThenBy)
	require.Equal(t, string(indexedHero(t, "int32 Level db; //! index"+rest).Text()), withoutAdded(cluster.Text()))
	_, err = evolve.Merge(cluster, indexedHero(t, "int32 Level db; //! index\n//! gone;"))
	require.NoError(t, err)
}

func TestWrongIndexesAreRefused(t *testing.T) {
	for body, why := range map[string]string{
		`int32 A db thenby="B";` + "\nint32 B db; //! index":             "thenby needs index or unique",
		`int32 A db thenby="B"; //! index` + "\nint32 B db;":             "thenby=B: allowed are",
		`int32 A db thenby="B|B"; //! index` + "\nint32 B db; //! index": "thenby=B: allowed are",
		`int32 A db thenby="A"; //! index`:                               "thenby=A: allowed are",
		`int32 A db thenby="Typo"; //! index`:                            "thenby=Typo: allowed are",
		`int32 A db thenby=B; //! index`:                                 "in quotes",
		`string A db nolookalike; //! unique`:                            "nolookalike needs unique and nocase",
	} {
		_, err := do.ParseSchema([]byte("dclass Hero {\n" + body + "\n};"))
		require.ErrorContains(t, err, why, body)
	}
}
