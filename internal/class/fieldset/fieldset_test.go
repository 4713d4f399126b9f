package fieldset_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/fieldset"
)

type Trunk struct {
	do.Object
	Tools []int32 `do:"ram"`
	Gold  int32   `do:"ram"`
	Gems  []int32 `do:"ram"`
	Dust  int32   `do:"ram"`
}

// valueOf returns a value for a field of Trunk that ends with a number.
func valueOf(f *do.Field, last int64) (value []byte) {
	if f.Type.HasEntries() {
		value = append(fields.AppendArrayHeader(nil, 100), make([]byte, 99)...)
	}
	return fields.AppendInt(value, last)
}

func TestEverySubsetOfFieldsIsWalkedAndPatched(t *testing.T) {
	registry := do.NewRegistry()
	require.NoError(t, registry.Class(Trunk{}))
	class := registry.Schema().Class("Trunk")
	base := func(f *do.Field) []byte { return valueOf(f, 1) }

	for subset := range 1 << len(class.Stored()) {
		t.Run(fmt.Sprintf("%04b", subset), func(t *testing.T) {
			var want, got []fields.Pair
			for i, f := range class.Stored() {
				if subset&(1<<i) != 0 {
					want = append(want, fields.Pair{Number: f.Number, Value: valueOf(f, 1000)})
				}
			}
			set := fields.MapOf(want...)

			for f, value := range fieldset.Entries(class, set) {
				got = append(got, fields.Pair{Number: f.Number, Value: value})
			}
			require.Equal(t, want, got)

			patches := fieldset.Diff(class, set, base)
			require.NoError(t, patches.Valid())
			require.Less(t, len(patches), 60)

			whole, err := fieldset.Patch(class, patches, base)
			require.NoError(t, err)
			require.Equal(t, set, whole)
		})
	}
}
