package do_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"unsafe"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/binding"
	"github.com/otpd/otpd/internal/class/tracking"
)

func codecFor[T any](t *testing.T) *fields.Codec {
	typ, err := fields.TypeOf(reflect.TypeFor[T](), fields.Tag{})
	require.NoError(t, err)
	codec, err := fields.CodecOf(reflect.TypeFor[T](), typ)
	require.NoError(t, err)
	return codec
}

// The map grows to several levels of nodes, and shrinks to nothing, twice.
func TestAMapBehavesLikeAGoMap(t *testing.T) {
	const keys = 3000
	ofMap, ofPlain := codecFor[do.Map[int32]](t), codecFor[map[string]int32](t)
	m, plain := do.MapOf[int32](nil), map[string]int32{}
	rng := rand.New(rand.NewPCG(1, 2))

	for round := range 4 {
		for step, n := range rng.Perm(keys) {
			key, other := fmt.Sprint(n), fmt.Sprint(rng.IntN(keys))
			earlier, wasLong := m.All(), len(plain)

			if round%2 == 0 {
				m.Set(key, int32(step))
				plain[key] = int32(step)
			} else {
				m.Delete(key)
				m.Delete(key)
				delete(plain, key)
			}
			if _, has := plain[other]; has {
				m.Set(other, m.Get(other)+1)
				plain[other]++
			}

			_, has := plain[key]
			require.Equal(t, has, m.Has(key))
			require.Equal(t, plain[other], m.Get(other))
			require.Equal(t, len(plain), m.Len())
			if step%101 != 0 {
				continue
			}

			require.Len(t, maps.Collect(earlier), wasLong, "a loop does not see changes")
			encoded := ofMap.Append(nil, unsafe.Pointer(&m))
			require.Equal(t, ofPlain.Append(nil, unsafe.Pointer(&plain)), encoded)

			switch step % 3 { // go on with a tree that was built at once
			case 0:
				m = do.MapOf(plain)
			case 1:
				_, err := ofMap.Decode(unsafe.Pointer(&m), encoded)
				require.NoError(t, err)
			}
			require.Equal(t, plain, maps.Collect(m.All()))
		}
	}
	require.Zero(t, m.Len())
}

// Games compare fields with require.Equal, which looks at the tree inside a Map.
func TestMapsWithTheSameEntriesAreDeeplyEqual(t *testing.T) {
	rng := rand.New(rand.NewPCG(3, 4))
	for round := range 60 {
		m, plain := do.MapOf[int](nil), map[string]int{}
		keys := make([]string, 1+round*round/6)
		for i := range keys {
			keys[i] = fmt.Sprintf("%d %04d", round, i)
		}

		for pass := range 4 { // fill it and empty it, twice
			if pass == 1+round%2 {
				slices.Sort(keys)
			} else {
				rng.Shuffle(len(keys), reflect.Swapper(keys))
			}
			if pass == 2 {
				slices.Reverse(keys)
			}

			for step, key := range keys {
				if pass%2 == 0 {
					m.Set(key, step)
					plain[key] = step
				} else {
					m.Delete(key)
					delete(plain, key)
				}
				if len(plain) < 40 || step%20 == 0 {
					isEqual := reflect.DeepEqual(do.MapOf(plain), m)
					require.True(t, isEqual, "round %d, pass %d, step %d", round, pass, step)
				}
			}
		}
	}
}

func TestALoopOverAMapIsInOrderAndCanEnd(t *testing.T) {
	m := do.MapOf[bool](nil)
	for i := range 2000 {
		m.Set(fmt.Sprint(i), true)
	}

	var keys []string
	for key := range m.All() {
		if keys = append(keys, key); len(keys) == 1500 {
			break
		}
	}
	require.Len(t, keys, 1500)
	require.True(t, slices.IsSorted(keys))
}

func TestCopiesOfAMapShareItsEntries(t *testing.T) {
	m := do.MapOf(map[string]int32{"rope": 1})
	give := func(to do.Map[int32]) { to.Set("axe", 2) }
	give(m)
	require.Equal(t, "map[axe:2 rope:1]", fmt.Sprint(m))
	require.Equal(t, `do.MapOf(map[string]int32{"axe":2, "rope":1})`, fmt.Sprintf("%#v", m))

	text, err := json.Marshal(m)
	require.NoError(t, err)
	var read do.Map[int32]
	require.NoError(t, json.Unmarshal(text, &read))
	require.Equal(t, m.String(), read.String())

	other := m
	other.Clear()
	require.Zero(t, m.Len())
}

func TestTheZeroMapIsLikeANilMap(t *testing.T) {
	var m do.Map[string]
	m.Delete("rope")
	m.Clear()
	require.Empty(t, m.Get("rope"))
	require.Empty(t, maps.Collect(m.All()))
	require.Equal(t, []byte(fields.EmptyMap()), codecFor[do.Map[string]](t).Append(nil, unsafe.Pointer(&m)))
	require.PanicsWithValue(t, "do: Set of a zero Map: make the object with do.New, or the Map with do.MapOf",
		func() { m.Set("rope", "long") })
}

func TestAMapIsRefusedWhereItsChangesCouldBeMissed(t *testing.T) {
	type Rune struct{ Marks [2][]byte }
	type Nested struct {
		do.Object
		Bags []do.Map[int32] `do:"ram"`
	}
	type Deep struct {
		do.Object
		Runes do.Map[Rune] `do:"ram"`
	}
	type Posted struct {
		do.Object
		Gold   int32 `do:"required,db"`
		Parcel do.Message[do.Map[int32]]
	}

	require.ErrorContains(t, do.NewRegistry().Class(Nested{}), "cannot be a part of another value")
	require.ErrorContains(t, do.NewRegistry().Class(Deep{}), "cannot have maps or slices")
	require.ErrorContains(t, do.NewRegistry().Class(Posted{}), "argument of a message cannot be a do.Map")
}

func TestAMapHasTheSchemaOfAGoMap(t *testing.T) {
	type Tool struct {
		Runes [2]int32 `do:"was=Marks"`
	}
	plain, sorted := do.NewRegistry(), do.NewRegistry()
	{
		type Bag struct {
			do.Object
			Items map[string]Tool `do:"required,db,maxlen=50"`
		}
		require.NoError(t, plain.Class(Bag{}))
	}
	type Bag struct {
		do.Object
		Items do.Map[Tool] `do:"required,db,maxlen=50"`
	}
	require.NoError(t, sorted.Class(Bag{}))
	require.Equal(t, string(plain.Schema().Text()), string(sorted.Schema().Text()))
	require.Equal(t, map[string]string{"Runes": "Marks"}, sorted.Schema().Class("Bag").FieldByName("Items").Was)
}

// A visit of TickEach may put off the comparison of a large Go map.
func TestALargeMapIsAlwaysCompared(t *testing.T) {
	type Chest struct {
		do.Object
		Plain  map[string]int32 `do:"db"`
		Sorted do.Map[int32]    `do:"db"`
	}

	entries := map[string]int32{}
	for i := range 200 {
		entries[fmt.Sprint("item ", i)] = 1
	}
	isPutOff := func(fill func(*Chest)) bool {
		c := do.New[Chest]()
		fill(c)
		in := binding.InstanceOf(&c.Object)
		in.MarkSaved()
		require.False(t, in.HasChanges(tracking.All))
		return in.HasLarge()
	}

	require.True(t, isPutOff(func(c *Chest) { c.Plain = entries }))
	require.False(t, isPutOff(func(c *Chest) { c.Sorted = do.MapOf(entries) }))
}
