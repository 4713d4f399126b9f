package storedargs

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"reflect"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/stored/argtext"
)

func pick[T any](r *rand.Rand, among ...T) T { return among[r.IntN(len(among))] }

// randomType returns a type that a field can have.
func randomType(r *rand.Rand, depth int) reflect.Type {
	if depth == 0 {
		return reflect.TypeOf(pick[any](r, false, int8(0), int64(0), uint8(0), uint64(0), float32(0), 0.0, "",
			[]byte{}, [16]byte{}, noon, time.Second, buyer, sale, Tip{}, Dated{}, Label(0), Rank(0), Lower(""),
			Lenient{}, json.Number(""), json.RawMessage{}))
	}

	switch r.IntN(7) {
	case 0:
		return reflect.SliceOf(randomType(r, depth-1))
	case 1:
		return reflect.ArrayOf(r.IntN(3), randomType(r, depth-1))
	case 2:
		return reflect.MapOf(reflect.TypeOf(pick[any](r, "", Lower(""))), randomType(r, depth-1))
	}

	var members []reflect.StructField
	names := []string{"Gold", "GOLD", "Count", "Item"}
	for _, i := range r.Perm(len(names))[:r.IntN(len(names))] {
		f := reflect.StructField{Name: names[i], Type: randomType(r, r.IntN(depth))}
		f.Anonymous = f.Type.Kind() == reflect.Struct && !encodesItself(f.Type) && r.IntN(2) == 0
		f.Tag = reflect.StructTag(fmt.Sprintf(`json:"%s%s"%s`,
			pick(r, "", "", "", "", "", "-", "Gold", "gold", wasKey),
			pick(r, "", "", ",omitempty", ",omitzero", ",string"),
			pick(r, "", "", "", ` do:"was=Old`+f.Name+`"`, ` do:"was=`+names[(i+1)%len(names)]+`"`)))
		members = append(members, f)
	}
	return reflect.StructOf(members)
}

// fill sets a random value.
func fill(r *rand.Rand, v reflect.Value) {
	switch t := v.Type(); {
	case r.IntN(5) == 0:
	case t == reflect.TypeOf(noon):
		v.Set(reflect.ValueOf(time.Unix(0, r.Int64()).In(time.FixedZone("", pick(r, 0, 3600, 3601, 100_000)))))
	case t == reflect.TypeOf(buyer) && r.IntN(2) == 0:
		v.Index(r.IntN(len(do.ID{}))).SetUint(r.Uint64())
	case v.CanInt():
		v.SetInt(int64(r.Uint64()))
	case v.CanUint():
		v.SetUint(r.Uint64())
	case v.CanFloat():
		v.SetFloat(pick(r, r.NormFloat64(), 1e300, 5e-324, math.NaN(), math.Inf(-1), math.Copysign(0, -1)))
	case t.Kind() == reflect.Bool:
		v.SetBool(true)
	case t.Kind() == reflect.String:
		v.SetString(pick(r, "a", "A", "12", "null", wasKey, "\x00\n<\"€"))
	case t.Kind() == reflect.Struct:
		for i := range v.NumField() {
			fill(r, v.Field(i))
		}
	case t.Kind() == reflect.Map:
		v.Set(reflect.MakeMap(t))
		for range r.IntN(3) {
			key, elem := reflect.New(t.Key()).Elem(), reflect.New(t.Elem()).Elem()
			fill(r, key)
			fill(r, elem)
			v.SetMapIndex(key, elem)
		}
	default:
		if t.Kind() == reflect.Slice {
			v.Set(reflect.MakeSlice(t, r.IntN(3), 3))
		}
		for i := range v.Len() {
			fill(r, v.Index(i))
		}
	}
}

// asField returns the bytes that a field would have.
func asField(t *testing.T, value any) []byte {
	v := reflect.New(reflect.TypeOf(value))
	v.Elem().Set(reflect.ValueOf(value))

	typ, err := fields.TypeOf(v.Type().Elem(), fields.Tag{})
	require.NoError(t, err)
	codec, err := fields.CodecOf(v.Type().Elem(), typ)
	require.NoError(t, err)
	return codec.Append(nil, v.UnsafePointer())
}

// checkRandomArgument compares a message with a field, and reads the plain form that old messages have.
func checkRandomArgument(t *testing.T, seed uint64) {
	r := rand.New(rand.NewPCG(seed, 0))
	v := reflect.New(randomType(r, r.IntN(4))).Elem()
	fill(r, v)
	arg := v.Interface()

	stored := send(t, arg)
	about := fmt.Sprintf("seed %d: %T: %s", seed, arg, stored)
	got, err := receive(stored, arg)
	require.NoError(t, err, about)
	require.Equal(t, asField(t, arg), asField(t, got), about)
	require.True(t, json.Valid([]byte(argtext.Show(stored))), about)

	plain, _ := Encode(arg)
	then, err := receiveAsJob(string(plain), arg)
	if err != nil {
		return
	}
	_, err = receive(string(plain), arg)
	require.NoError(t, err, "%s, was %s", about, plain)
	if bytes.Equal(asField(t, arg), asField(t, then)) {
		require.Equal(t, string(plain), stored, about)
	}
}

func TestMessageKeepsWhatAFieldKeeps(t *testing.T) {
	for seed := range uint64(3000) {
		checkRandomArgument(t, seed)
	}
}

func FuzzMessage(f *testing.F) {
	f.Add(uint64(0))
	f.Fuzz(checkRandomArgument)
}
