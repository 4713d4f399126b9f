package do_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/do/dc"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/internal/class/evolve"
	"github.com/otpd/otpd/internal/class/persist"
)

func TestAWordOfAClassIsGuarded(t *testing.T) {
	type House struct {
		do.Object `do:"persistent,onmap"`
	}
	type Villa struct {
		House
		Account do.ID `do:"required,db,index"`
	}
	r := do.NewRegistry()
	require.NoError(t, r.Class(Villa{}))
	s := r.Schema()
	require.Contains(t, string(s.Text()), decl.GuardNotice+" onmap;")

	parsed, err := do.ParseSchema(s.Text())
	require.NoError(t, err)
	require.True(t, persist.ComesWithZone(parsed.Class("Villa")))
	_, err = dc.Read(dc.Source{Name: "game.dc", Text: s.Text()})
	require.NoError(t, err)

	// A client of a release without the word skips it.
	skipped, err := do.ParseSchema([]byte(strings.ReplaceAll(string(evolve.Unguarded(s)), "onmap", "unheard")))
	require.NoError(t, err)
	require.Contains(t, evolve.SkippingFingerprints(s), skipped.Fingerprint())
}

func TestOnMapInTheWrongPlace(t *testing.T) {
	type Tent struct {
		do.Object `do:"onmap"`
	}
	require.ErrorContains(t, do.NewRegistry().Class(Tent{}), "onmap needs persistent")

	type Hut struct {
		do.Object `do:"persistent"`
		Account   do.ID `do:"required,db,onmap"`
	}
	require.ErrorContains(t, do.NewRegistry().Class(Hut{}), "put it into the tag of do.Object")
}
