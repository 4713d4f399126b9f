package watch

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
)

func TestParseSums(t *testing.T) {
	t.Parallel()
	sums, err := ParseSums("gold = Avatar.Gold + Chest.Gold alarm 2.5%, swords=Avatar.Items[long sword] alarm 0,guilds=Guild,")
	require.NoError(t, err)
	require.Equal(t, []Sum{
		{"gold", []Term{{"Avatar", "Gold", ""}, {"Chest", "Gold", ""}}, 2.5, true},
		{"swords", []Term{{"Avatar", "Items", "long sword"}}, 0, false},
		{"guilds", []Term{{Class: "Guild"}}, -1, false},
	}, sums)
	require.Equal(t, []bool{false, true, true, false, true, false}, []bool{
		sums[0].jumps(1000, 1025), sums[0].jumps(1000, 1026), sums[0].jumps(1000, 974), sums[1].jumps(3, 3), sums[1].jumps(3, 4), sums[2].jumps(0, 1e9),
	})
	for text, want := range map[string]string{
		"Avatar.Gold": "is not a sum", "a=A.b alarm": `"A.b alarm" is not Class`, "a=A.b alarm -1": "is not Class", "a=A+": `"" is not Class`,
		`a=A.b["]`: "is not Class", "a=A, a=B": "two sums have the name a",
	} {
		_, err := ParseSums(text)
		require.ErrorContains(t, err, want, text)
	}
}

func FuzzParseSums(f *testing.F) {
	f.Add("gold=Avatar.Gold+Chest.Items[a b] alarm 5%, n=Guild")
	f.Fuzz(func(t *testing.T, text string) {
		sums, _ := ParseSums(text)
		for _, s := range sums {
			var terms []string
			for _, term := range s.Terms {
				terms = append(terms, term.String())
			}
			again, err := ParseSums(s.Name + "=" + strings.Join(terms, "+"))
			require.NoError(t, err)
			require.Equal(t, s.Terms, again[0].Terms)
		}
	})
}

type Purse struct {
	do.Object
	Gold int64 `do:"required,db"`
	Pin  int32 `do:"db,secret"`
}

type Vault struct {
	do.Object
	Purse
	Locked bool `do:"ram"`
}

func TestASumHasTheHeirsOfItsClasses(t *testing.T) {
	t.Parallel()
	r := do.NewRegistry()
	for _, class := range []any{Purse{}, Vault{}, Thing{}} {
		require.NoError(t, r.Class(class))
	}
	schema := r.Schema()
	for text, want := range map[string]string{
		"Purse.Gold": "Purse Vault", "Vault": "Vault", "Purse.Gold+Vault.Gold": "Purse Vault",
		"Bag.Gold": "there is no class Bag", "Purse.Silver": "Purse has no field Silver", "Purse.Pin": "Purse.Pin is secret",
		"Thing": "Thing has no field with the keyword db, and so no rows",
	} {
		sums, err := ParseSums("x=" + text)
		require.NoError(t, err)
		addends, err := sums[0].addends(schema)
		var got []string
		for _, a := range addends {
			got = append(got, a.Class.Name())
		}
		if err != nil {
			got = []string{err.Error()}
		}
		require.Equal(t, want, strings.Join(got, " "))
	}
}
