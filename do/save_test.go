package do_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/do/dc"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/internal/class/evolve"
)

func siloSchema(field string) (*do.Schema, error) {
	return do.ParseSchema([]byte("dclass Silo {\n  " + field + "\n};\n"))
}

func TestSaveWithoutLatestIsGuarded(t *testing.T) {
	type Silo struct {
		do.Object
		Ore  int32 `do:"required,db,ledger,save=10s"`
		Heat int32 `do:"required,db,broadcast,latest,save=1m"`
	}
	r := do.NewRegistry()
	require.NoError(t, r.Class(Silo{}))
	s := r.Schema()
	require.Contains(t, string(s.Text()), decl.GuardNotice+" ledger save_without_latest;")
	require.Equal(t, 1, strings.Count(string(s.Text()), "save="), "only the latest field has what 0.5.0 reads")

	parsed, err := do.ParseSchema(s.Text())
	require.NoError(t, err)
	require.Equal(t, s.Text(), parsed.Text())
	require.Equal(t, 10*time.Second, parsed.Class("Silo").Stored()[0].Save)
	_, err = dc.Read(dc.Source{Name: "game.dc", Text: s.Text()})
	require.NoError(t, err)

	// A client of a release without the word skips it.
	skipped, err := do.ParseSchema(
		[]byte(strings.ReplaceAll(string(evolve.Unguarded(s)), "save_without_latest", "unheard")))
	require.NoError(t, err)
	require.Contains(t, evolve.SkippingFingerprints(s), skipped.Fingerprint())
}

func TestSaveInTheWrongPlace(t *testing.T) {
	for field, want := range map[string]string{
		`int8 Ore required save="10s";`:                                "save needs db, required or ram",
		`int8 Ore db save="10s";`:                                      "save needs db, required or ram",
		`int8 Ore required db save="10ms";`:                            "a time from 1s to 1h",
		`int8 Ore required db save="10s"; //! unique`:                  "save cannot be with unique or awake",
		`uint8 On required db awake save="10s"; //! index type="bool"`: "save cannot be with unique or awake",
		`int8 Ore required db save_without_latest;`:                    "save_without_latest",
	} {
		_, err := siloSchema(field)
		require.ErrorContains(t, err, want, field)
	}

	type Silo struct {
		do.Object
		Ore int32 `do:"required,db,save_without_latest"`
	}
	require.ErrorContains(t, do.NewRegistry().Class(Silo{}), `unknown word "save_without_latest"`)
}

func TestARunningGameCanAddSave(t *testing.T) {
	const plain = `uint8 On required db; //! index type="bool"`
	merged := func(cluster, game string) time.Duration {
		a, err := siloSchema(cluster)
		require.NoError(t, err)
		b, err := siloSchema(game)
		require.NoError(t, err)

		both, err := evolve.Merge(a, b)
		require.NoError(t, err)
		return both.Class("Silo").Stored()[0].Save
	}
	with := func(word string) string { return strings.Replace(plain, "db", "db "+word, 1) }

	require.Equal(t, 10*time.Second, merged(plain, with(`save="10s"`)))
	require.Equal(t, 10*time.Second, merged(with(`save="10s"`), plain), "the longest time stays")
	require.Zero(t, merged(with(`save="10s"`), with("awake")))
}
