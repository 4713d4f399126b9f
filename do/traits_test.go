package do_test

import (
	"testing"
	"time"

	. "github.com/otpd/otpd/do"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/evolve"
)

type Instanced struct {
	Object `do:"private,autodelete=1m"`
}

type crypt struct {
	Object `do:"aimove, autodelete=5s"`
	Instanced
	Friends []ID `do:"required,ownrecv,watch"`
	Target  ID   `do:"ram,ownrecv,watch"`
}

func TestTraitsAreInTheSchemaAndInherited(t *testing.T) {
	r := NewRegistry()
	require.NoError(t, r.Class(crypt{}))
	text := string(r.Schema().Text())
	require.Contains(t, text, `dclass Instanced /*2 private autodelete="1m0s" */ {`)
	require.Contains(t, text, `dclass crypt : Instanced /*2 aimove autodelete="5s" */ {`)
	require.Contains(t, text, "Friends required ownrecv /*2 watch */;")
	s, err := ParseSchema([]byte(text))
	require.NoError(t, err)
	require.Equal(t, r.Schema().Fingerprint(), s.Fingerprint())
	require.Equal(t, Traits{AIMove: true, Private: true, AutoDelete: 5 * time.Second}, s.Class("crypt").Traits())
	require.True(t, s.Traits().Private)
	require.True(t, s.Class("crypt").Marks().Has(fields.Watch))

	other, err := ParseSchema([]byte("dclass Other {};"))
	require.NoError(t, err)
	merged, err := evolve.Merge(other, s)
	require.NoError(t, err)
	require.Equal(t, s.Class("crypt").Traits(), merged.Class("crypt").Traits())

	public, err := ParseSchema([]byte("dclass Instanced {};"))
	require.NoError(t, err)
	fit, why := evolve.Compare(s, public)
	require.Equal(t, evolve.Incompatible, fit)
	require.Equal(t, `class Instanced has the traits "private,autodelete=1m0s" in the old schema and "" in the new`, why)
}

func TestWrongTraitsAndWatches(t *testing.T) {
	type misspelt struct {
		Object `do:"privat"`
	}
	type timeless struct {
		Object `do:"autodelete"`
	}
	type hasty struct {
		Object `do:"autodelete=10ms"`
	}
	type names struct {
		Object
		Friends []string `do:"ram,ownrecv,watch"`
	}
	type unheard struct {
		Object
		Friends []ID `do:"ram,broadcast,watch"`
	}
	type spy struct {
		Object
		Friends []ID `do:"ram,ownrecv,ownsend,watch"`
	}
	for want, class := range map[string]any{
		`unknown word "privat": allowed are aimove, private, subclasses, persistent, paged=, autodelete= and was=`: misspelt{},
		"as in autodelete=5s":                   timeless{},
		"autodelete=10ms: allowed is 1s to 1h":  hasty{},
		"watch needs the type do.ID or []do.ID": names{},
		"watch needs ownrecv":                   unheard{},
		"would let a client watch any object":   spy{},
	} {
		err := NewRegistry().Class(class)
		require.ErrorIs(t, err, ErrSchema)
		require.ErrorContains(t, err, want)
	}
}
