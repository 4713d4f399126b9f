package gifts

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/stored/receipt"
)

type Spot struct{ X, Y float32 }

// Pouch has a field of each type that an amount may meet.
type Pouch struct {
	do.Object
	Name   string           `do:"ram,db"`
	Gold   int64            `do:"ram,db,min=0,max=1000"`
	Rank   uint8            `do:"required,db,broadcast,latest,save=1m"`
	Keys   uint8            `do:"ram,db"`
	Huge   uint64           `do:"ram,db"`
	Weight float32          `do:"ram,db"`
	Bag    map[string]int16 `do:"ram,db,maxlen=2"`
	Spots  map[string]Spot  `do:"ram,db"`
	Titles []string         `do:"ram,db,maxlen=2"`
	Code   int32            `do:"db,secret"`
	Speed  int32            `do:"ram"`
}

func pouchClass(t testing.TB) *do.Class {
	registry := do.NewRegistry()
	require.NoError(t, registry.Class(Pouch{}))
	return registry.Schema().Class("Pouch")
}

func TestSumsOfAddends(t *testing.T) {
	class := pouchClass(t)
	for _, c := range []struct{ add, to, want, refusal string }{
		{add: "Gold=010", to: "5", want: "15"},
		{add: "Gold += 995", to: "5", want: "1000"},
		{add: "Gold-=5", to: "5", want: "0"},
		{add: "Gold=996", to: "5", refusal: "Gold: 1001 would be above its max of 1000"},
		{add: "Gold=-6", to: "5", refusal: "Gold: -1 would be below its min of 0"},
		{add: "Keys=1", to: "255", refusal: "Keys: 256 "},
		{add: "Huge=1", to: "18446744073709551614", want: "18446744073709551615"},
		{add: "Huge=2", to: "18446744073709551614", refusal: "18446744073709551616"},
		{add: "Weight=0.1", to: "0.2", want: "0.3"},
		{add: "Weight=1", to: "1e9", refusal: "does not fit the type"},
		{add: "Bag.crown=1", to: `{sword:1}`, want: `{"crown":1 "sword":1}`},
		{add: "Bag[a=b.c]=2", to: `{"a=b.c":1}`, want: `{"a=b.c":3}`},
		{add: "Bag.sword=-1", to: `{sword:1}`, want: `{}`},
		{add: "Bag.sword=-1", to: `{}`, refusal: "Bag[sword]: -1 would be below 0"},
		{add: "Bag.c=1", to: `{a:1 b:1}`, refusal: "Bag[c]: "},
		{add: `Spots.home={"X":1,"Y":2}`, to: `{}`, want: `{"home":{X:1 Y:2}}`},
		{add: `Spots.home={"X":1,"Y":2}`, to: `{home:{X:3}}`, refusal: "exists already"},
		{add: "Titles=7", to: `[Sir]`, want: `["Sir" "7"]`},
		{add: "Titles=c", to: `[a b]`, refusal: "Titles: "},
	} {
		a, err := parseAddend(class, c.add)
		require.NoError(t, err, c.add)
		value, err := a.field.Type.ParseText(c.to)
		require.NoError(t, err, c.add)

		sum, _, err := a.addTo(value)
		if c.refusal != "" {
			require.ErrorContains(t, err, c.refusal, c.add)
			continue
		}
		require.NoError(t, err, c.add)
		require.Equal(t, c.want, a.field.Type.Text(sum), c.add)
	}
}

func TestWrongAddends(t *testing.T) {
	class := pouchClass(t)
	for text, want := range map[string]string{
		"Gold":       "not an amount",
		"gold=1":     "did you mean Gold?",
		"Gold=1e999": "not a number",
		"Gold=1,000": "not a number",
		"Gold=1.5":   "not a whole number",
		"Gold=0":     "would change nothing",
		"Gold.x=1":   "not a map",
		"Bag=1":      "name an entry",
		"Bag.\x00=1": "NUL",
		"Titles-=a":  "only numbers can be subtracted",
		"Name=x":     "not a number, a map or a list",
		"Code=1":     "secret",
		"Rank=1":     "latest",
		"Speed=1":    "not a db field",
	} {
		_, err := parseAddend(class, text)
		require.ErrorContains(t, err, want, text)
	}
}

func FuzzAddend(f *testing.F) {
	for _, text := range []string{"Gold+=1", "Weight=-0.5", "Bag[a]=1", `Spots.a={"X":1}`, `Titles="a"`} {
		f.Add(text)
	}
	class := pouchClass(f)
	f.Fuzz(func(t *testing.T, text string) {
		a, err := parseAddend(class, text)
		if err != nil {
			return
		}
		if sum, _, err := a.addTo(a.field.Type.Zero()); err == nil {
			require.NotEqual(t, a.field.Type.Zero(), sum)
		}
	})
}

// With other ids, an addition that is resumed after an update would be given again.
func TestReceiptsKeepTheirIDs(t *testing.T) {
	require.Equal(t, "ffffffff-6f01-ec79-6406-aedc9e9d2008", receipt.ID("outage", do.WellKnown(7), 1).String())
}
