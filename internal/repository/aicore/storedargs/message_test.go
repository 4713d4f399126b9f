package storedargs

import (
	"encoding/json"
	"fmt"
	"math"
	"math/big"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/messagekind"
	"github.com/otpd/otpd/internal/stored/argtext"
)

type (
	Stack struct {
		Item  string
		Count int64
	}
	Price struct{ Count int64 }
	Sale  struct {
		Stack
		Price
	}
	Tip struct {
		do.ID
		Gold int64
	}
	Dated struct {
		time.Time
		Gold int64
	}
	Cases struct {
		Gold int64 `json:",omitempty"`
		GOLD int64
	}
	Noted struct {
		Gold int64
		Note []byte `json:"-"`
	}

	// Extras has members that no field would have, and that encoding/json delivers.
	Extras struct {
		Sale   Sale
		*Stack `do:"-"`
		Slots  map[int]*big.Int `do:"-"`
		Sealed Sealed
	}
)

// Sealed has a value that only its methods know.
type Sealed struct {
	gold int64 `do:"-"`
}

func (s Sealed) MarshalJSON() ([]byte, error)  { return json.Marshal(s.gold) }
func (s *Sealed) UnmarshalJSON(b []byte) error { return json.Unmarshal(b, &s.gold) }

// Label can be written, but not read.
type Label uint8

func (Label) MarshalText() ([]byte, error) { return []byte("a label"), nil }

// Rank has methods of which encoding/json finds only the second, unless it has the address.
type Rank int32

func (r *Rank) MarshalText() ([]byte, error) { return fmt.Appendf(nil, "rank %d", *r), nil }

func (r *Rank) UnmarshalText(b []byte) error {
	_, err := fmt.Sscanf(string(b), "rank %d", r)
	return err
}

// Lower changes when it is read.
type Lower string

func (l *Lower) UnmarshalText(b []byte) error {
	*l = Lower(strings.ToLower(string(b)))
	return nil
}

// Lenient accepts any JSON.
type Lenient struct{ Gold int64 }

func (*Lenient) UnmarshalJSON([]byte) error { return nil }

// Touchy cannot be read.
type Touchy struct{ Gold int64 }

func (*Touchy) UnmarshalJSON([]byte) error { panic("touchy") }

var (
	buyer = do.WellKnown(7)
	noon  = time.Date(2030, 1, 2, 12, 0, 0, 5, time.UTC)
	sale  = Sale{Stack{"ore", 20}, Price{500}}
)

func send(t *testing.T, arg any) string {
	t.Helper()
	_, err := fields.TypeOf(reflect.TypeOf(arg), fields.Tag{})
	require.NoError(t, err)

	text, err := EncodeMessage(arg)
	require.NoError(t, err)
	return string(text)
}

// receive decodes an argument with the type of like.
func receive(stored string, like any) (any, error) {
	got := reflect.New(reflect.TypeOf(like))
	err := DecodeMessage(stored, got.Interface())
	return got.Elem().Interface(), err
}

// receiveAsJob reads the plain form by the rules of jobs. Waiting messages of 0.6.0 were written for that reader.
func receiveAsJob(stored string, like any) (any, error) {
	got := reflect.New(reflect.TypeOf(like))
	err := Reader{Of: "message", Strict: true}.Decode(stored, got.Interface())
	return got.Elem().Interface(), err
}

func requireArrives(t *testing.T, stored string, want any) {
	t.Helper()
	got, err := receive(stored, want)
	require.NoError(t, err, stored)
	require.Equal(t, want, got, stored)
}

func TestArgumentArrivesAsItWasSent(t *testing.T) {
	extras := Extras{sale, &Stack{"gem", 1}, map[int]*big.Int{3: big.NewInt(4)}, Sealed{5}}
	for name, arg := range map[string]any{
		"embedded id":        Tip{buyer, 500},
		"embedded time":      Dated{noon, 500},
		"time zone":          Dated{noon.In(time.FixedZone("", 4980)), 500},
		"equal names":        sale,
		"names in two cases": Cases{GOLD: 2},
		"left out of JSON":   Noted{1, []byte("x")},
		"reserved keys":      map[string]int64{"otpd_was": 1, "otpd_hidden:x": 2},
		"keys with methods":  map[Lower]int64{"A": 1, "a": 2},
		"only written":       []Label{1, 2},
		"pointer methods":    Rank(3),
		"lenient method":     Lenient{500},
		"method that panics": Touchy{500},
		"infinite":           []float32{float32(math.Inf(-1)), 0.1},
		"nil and empty":      []map[string][]Sale{nil, {}, {"nil": nil, "empty": {}, "one": {sale}}},
		"beyond fields":      map[string][]Extras{"a": {extras}},
	} {
		t.Run(name, func(t *testing.T) {
			requireArrives(t, send(t, arg), arg)
		})
	}
}

// Waiting messages have these texts, so later releases have to read them.
func TestStoredForms(t *testing.T) {
	for stored, arg := range map[string]any{
		`{"Item":"\u003c","Count":2}`: Stack{"<", 2},
		`"#7"`:                        Tip{ID: buyer},
		`5`:                           Sealed{5},

		`fields:{"Gold":5,"ID":"#7"}`:                 Tip{buyer, 5},
		`fields:{"Gold":0,"otpd_hidden:Note":"eA=="}`: Noted{Note: []byte("x")},
		`fields:["+Inf",1]`:                           [2]float64{math.Inf(1), 1},
	} {
		require.Equal(t, stored, send(t, arg))
		requireArrives(t, stored, arg)
	}
}

func TestWaitingMessageKeepsAllThatItHas(t *testing.T) {
	type unnamed = struct {
		do.ID
		Gold int64
	}
	type renamed struct {
		Buyer do.ID `do:"was=ID"`
		Gold  int64
	}

	for stored, want := range map[string]any{
		`{"Item":"ore"}`: Sale{Stack: Stack{Item: "ore"}},
		`{"GOLD":2}`:     Cases{GOLD: 2},
		`{"count":2}`:    Price{2},
		`3`:              Rank(3),
		`["#7"]`:         []unnamed{{ID: buyer}},
		`"#7"`:           renamed{Buyer: buyer},
		`{"Gold":5}`:     Tip{Gold: 5},
		`{"Gold":6}`:     Dated{Gold: 6},
		`{"A":1,"a":2}`:  map[Lower]int8{"A": 1, "a": 2},
		`{"Gold":7}`: struct {
			Gold int8 `json:"€"`
		}{7},
		`[1,0]`: [1]int8{1},

		`{"Coins":1,"otpd_was":{"Coins":"Gold"}}`: map[string]int64{"Coins": 1},
	} {
		requireArrives(t, stored, want)
	}
}

func TestRenamesAndAddedMembers(t *testing.T) {
	type later struct {
		do.ID
		Coins int64 `do:"was=Gold"`
		Gold  int64
		Due   time.Time
		Sale  Sale
	}
	before := map[string][]Tip{"a": {{}, {buyer, 1}}, "b": {{buyer, 2}}}
	after := map[string][]later{"a": {{}, {ID: buyer, Coins: 1}}, "b": {{ID: buyer, Coins: 2}}}

	requireArrives(t, send(t, before), after)
	requireArrives(t, send(t, after), after)
	requireArrives(t, send(t, after), before)

	_, err := receive(send(t, later{Gold: 3}), Tip{})
	require.ErrorContains(t, err, "has a value for Gold")
}

func TestNoValueIsDroppedInSilence(t *testing.T) {
	for name, c := range map[string]struct{ sent, into any }{
		"removed member":     {Tip{buyer, 5}, struct{ do.ID }{}},
		"removed hidden one": {Noted{1, []byte("x")}, Lenient{}},
		"name that two have": {Stack{"ore", 20}, Sale{}},
		"shorter array":      {[2]int8{1, 2}, [1]int8{}},
		"smaller number":     {Tip{Gold: 500}, struct{ Gold int8 }{}},
	} {
		_, err := receive(send(t, c.sent), c.into)
		require.Error(t, err, name)
	}
}

func TestArgumentsAtTheLimit(t *testing.T) {
	source := rand.NewChaCha8([32]byte{})
	tips := make([]Tip, 421) // each has 39 bytes in the plain form
	for i := range tips {
		tips[i] = Tip{do.NewID(1, noon.UnixMilli()+int64(i), source.Uint64()), int64(source.Uint64())}
	}
	noise := make([]byte, 2*messagekind.MaxArgs)
	_, _ = source.Read(noise)

	stored := send(t, tips[:420])
	require.LessOrEqual(t, len(stored), messagekind.MaxArgs)
	requireArrives(t, stored, tips[:420])
	require.Contains(t, argtext.Show(stored), fmt.Sprint(tips[0].Gold))
	require.Greater(t, len(send(t, tips)), messagekind.MaxArgs)

	_, err := EncodeMessage(Noted{5, noise})
	require.ErrorIs(t, err, ErrLoss)
	requireArrives(t, `{"Gold":5}`, Noted{Gold: 5}) // as 0.7.0 has stored that argument

	type cargo struct {
		do.ID
		Goods []byte
	}
	_, err = EncodeMessage(cargo{buyer, noise})
	require.ErrorIs(t, err, ErrLoss)
}

func TestOperatorsDoNotSeeWhatTagsKeepOutOfJSON(t *testing.T) {
	require.Equal(t, `[{"Gold":1}]`, argtext.Show(send(t, []Noted{{1, []byte("x")}})))
	require.Equal(t, `{"Item":"","Count":1}`, argtext.Show(send(t, Stack{Count: 1})))
}

func TestDamagedArgumentIsAnError(t *testing.T) {
	for _, arg := range []any{sale, Stack{"ore", 1}, Noted{Note: make([]byte, messagekind.MaxArgs)}} {
		stored := send(t, arg)
		for n := range len(stored) {
			_, err := receive(stored[:n], arg)
			require.Error(t, err, stored[:n])
			argtext.Show(stored[:n])
		}
	}
}

type (
	password string
	card     struct {
		do.ID
		Number string
	}
)

func (password) MarshalText() ([]byte, error) { return []byte("***"), nil }
func (card) MarshalJSON() ([]byte, error)     { return []byte(`"a card"`), nil }

func TestOperatorsDoNotSeeWhatMethodsKeepOutOfJSON(t *testing.T) {
	type payment struct {
		do.ID
		Gold  int64
		Word  password
		Words map[string][]password
		Cards []card
	}
	paid := payment{buyer, 77, "hunter2", map[string][]password{"old": {"hunter2"}}, []card{{buyer, "hunter2"}}}

	for _, arg := range []any{paid, paid.Word, paid.Words, paid.Cards[0]} {
		requireArrives(t, send(t, arg), arg)
		require.NotContains(t, argtext.Show(send(t, arg)), "hunter2")
	}
	require.Contains(t, argtext.Show(send(t, paid)), `"Gold":77`)
}

func BenchmarkEncodeMessage(b *testing.B) {
	for name, encode := range map[string]func(any) ([]byte, error){"job": Encode, "message": EncodeMessage} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				if _, err := encode(Stack{"ore", 20}); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

func TestNamesThatDifferInCaseAreNotOrdinary(t *testing.T) {
	type hit struct{ HP, Hp int32 }
	require.False(t, isOrdinary(reflect.TypeFor[hit]()))
	require.True(t, isOrdinary(reflect.TypeFor[[]Stack]()))
	requireArrives(t, send(t, hit{1, 2}), hit{1, 2})
}
