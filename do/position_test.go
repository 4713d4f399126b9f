package do_test

import (
	"math"
	"reflect"
	"testing"

	. "github.com/otpd/otpd/do"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/binding"
	"github.com/otpd/otpd/internal/class/fieldset"
)

type plainWalker struct {
	Object
	Pos struct {
		Name string
		Y    float64
		X    float32
	} `do:"required,broadcast,position"`
}

type packedWalker struct {
	Object
	Pos struct {
		X float32 `do:"as=int16,scale=10"`
		Y float64 `do:"as=uint32,scale=100"`
	} `do:"required,broadcast,position"`
}

type wrappingWalker struct {
	Object
	Pos struct {
		X, Y float64 `do:"as=int16,scale=10,mod=360"`
	} `do:"required,broadcast,position"`
}

func TestPositionIsThatOfTheEncodedValue(t *testing.T) {
	coordinates := rapid.OneOf(
		rapid.Float64Range(-4000, 4000),
		rapid.SampledFrom([]float64{math.NaN(), math.Inf(1), 1e30, -0.004, -0.006, 3276.74, 3276.76}),
	)

	rapid.Check(t, func(t *rapid.T) {
		for _, walker := range []any{new(plainWalker), new(packedWalker), new(wrappingWalker)} {
			in, err := binding.Bind(walker)
			require.NoError(t, err)

			pos := reflect.ValueOf(walker).Elem().FieldByName("Pos")
			pos.FieldByName("X").SetFloat(coordinates.Draw(t, "x"))
			pos.FieldByName("Y").SetFloat(coordinates.Draw(t, "y"))

			f := in.Class.Marked(fields.Position)
			value, _ := in.Value(f.Number)
			wantX, wantY, wantOK := fieldset.Position(f, value)

			x, y, ok := in.Position(f)
			require.Equal(t, wantOK, ok)
			require.InDeltaSlice(t, []float64{wantX, wantY}, []float64{x, y}, 0)
		}
	})
}
