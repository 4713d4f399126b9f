package sqldb

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

// written is what a row has, in the order of the class.
func written(t *testing.T, b *Backend, s *do.Schema, id do.ID) string {
	t.Helper()
	row := done(t, b, s, database.Op{Kind: database.OpGet, ID: id, All: true})[0]
	var texts []string
	for it := row.Fields.Iter(); it.Next(); {
		f := row.Class.Field(it.Number())
		texts = append(texts, f.Name+"="+f.Type.Text(it.Value()))
	}
	return strings.Join(texts, " ")
}

// In development a class may become any other. What its fields still take stays where it is; the rest stays beside it.
func TestReplaceKeepsWhatFits(t *testing.T) {
	both(t, func(t *testing.T, address string) {
		b := opened(t, address)
		first := declared(t, "Avatar", "Name db,unique string", "HP db int16", "Speed db float32", "Team db,index string", "Old db string", "Mood db int16")
		_, err := b.SetSchema(t.Context(), 0, first)
		require.NoError(t, err)
		ids := []do.ID{do.NewID(1, 5, 1), do.NewID(1, 5, 2)}
		for i, values := range [][]string{{`"flippy"`, "15", "1.5", `"red"`, `"x"`, "1"}, {`"duke"`, "500", "2", `"red"`, `"y"`, "2"}} {
			var m fields.MapBuilder
			for j, v := range values {
				f := first.Class("Avatar").Fields()[j]
				encoded, err := f.Type.ParseText(v)
				require.NoError(t, err)
				require.NoError(t, m.Add(f.Number, encoded))
			}
			done(t, b, first, database.Op{Kind: database.OpCreate, ID: ids[i], Class: first.Class("Avatar"), Fields: m.Map()})
		}

		// Another order, wider and other types, a tighter limit, a value that must be unique now, and a field that is gone.
		second := declared(t, "Avatar", "Speed db float64", "HP db int64(0..100)", "Name db,unique string", "Team db,unique string", "Mood db []string")
		_, err = b.SetSchema(t.Context(), 1, second)
		require.Error(t, err)
		aside, err := b.Replace(t.Context(), second)
		require.NoError(t, err)
		require.Equal(t, `Speed=1.5 HP=15 Name="flippy" Team="red"`, written(t, b, second, ids[0]))
		require.Equal(t, `Speed=2 Name="duke"`, written(t, b, second, ids[1]))
		require.Equal(t, []string{
			"Avatar.HP: 1 value (does not fit): see otpd migrate restore",
			"Avatar.Team: 1 value (a duplicate in a unique field): see otpd migrate restore",
			"Avatar.Mood: 2 values (does not fit): see otpd migrate restore",
			"Avatar.Old is no stored field any more: its values stay in the column of this name",
		}, aside)

		// A field that comes back has its values again; and the tables are as if they had always been so.
		third := declared(t, "Avatar", "Old db string", "Speed db float64")
		_, err = b.Replace(t.Context(), third)
		require.NoError(t, err)
		require.Equal(t, `Old="y" Speed=2`, written(t, b, third, ids[1]))
		plan, err := b.Plan(t.Context(), third)
		require.NoError(t, err)
		require.Zero(t, plan)
	})
}

func TestValuesSurviveLongerTypes(t *testing.T) {
	schemaOf := func(t *testing.T, types ...string) *do.Schema {
		text := "dclass Avatar {\n"
		for i, typ := range types {
			text += fmt.Sprintf("  blob F%d ram db; //! type=%q\n", i, typ)
		}
		s, err := do.ParseSchema([]byte(text + "};\n"))
		require.NoError(t, err)
		return s
	}
	both(t, func(t *testing.T, address string) {
		b := opened(t, address)
		short := schemaOf(t, "[2]int16", "[1]{N int8}", "map {N int8}", "{X float32 as int8}")
		_, err := b.SetSchema(t.Context(), 0, short)
		require.NoError(t, err)
		var m fields.MapBuilder
		for i, v := range []string{"[1 2]", "[{N:3}]", `{"a":{N:4}}`, "{X:5}"} {
			f := short.Class("Avatar").Fields()[i]
			encoded, err := f.Type.ParseText(v)
			require.NoError(t, err)
			require.NoError(t, m.Add(f.Number, encoded))
		}
		id := do.NewID(1, 5, 1)
		done(t, b, short, database.Op{Kind: database.OpCreate, ID: id, Class: short.Class("Avatar"), Fields: m.Map()})

		long := database.Grown(short, schemaOf(t, "[3]int16", "[2]{N int8, Level int8(1..9)}", "map {N int8, Tags []string}", "{X float32 as int8, On bool}"))
		aside, err := b.Replace(t.Context(), long)
		require.NoError(t, err)
		require.Empty(t, aside)
		require.Equal(t, `F0=[1 2 0] F1=[{N:3 Level:1} {N:0 Level:1}] F2={"a":{N:4 Tags:[]}} F3={X:5 On:false}`, written(t, b, long, id))
	})
}

// Names are not set aside. Keys from an earlier time, and rows that another program wrote without one, do no harm.
func TestReplaceMakesNamesNoCase(t *testing.T) {
	both(t, func(t *testing.T, address string) {
		b, plain, nocase := opened(t, address), declared(t, "Hero", "Name db string"), declared(t, "Hero", "Name db,unique,nocase string")
		replace := func(s *do.Schema) {
			aside, err := b.Replace(t.Context(), s)
			require.NoError(t, err)
			require.Empty(t, aside)
			plan, err := b.Plan(t.Context(), s)
			require.NoError(t, err)
			require.Zero(t, plan)
		}
		class, name := nocase.Class("Hero"), nocase.Class("Hero").FieldByName("Name").Number
		named := func(text string) []database.Row {
			return done(t, b, nocase, database.Op{Kind: database.OpFind, Class: class, Field: name, Value: fields.AppendString(nil, text)})[0].Rows
		}
		replace(plain)
		for n := range uint64(2) {
			value := fields.MapOf(fields.Pair{Number: name, Value: fields.AppendString(nil, "Åsa")})
			done(t, b, plain, database.Op{Kind: database.OpCreate, ID: do.NewID(1, 5, n), Class: plain.Class("Hero"), Fields: value})
		}
		_, err := b.Replace(t.Context(), nocase)
		require.ErrorContains(t, err, "1 of its 2 values are duplicates")
		require.Equal(t, `Name="Åsa"`, written(t, b, plain, do.NewID(1, 5, 1)))

		done(t, b, plain, database.Op{Kind: database.OpSet, ID: do.NewID(1, 5, 1), Fields: fields.MapOf(fields.Pair{Number: name, Value: fields.AppendString(nil, "Bo")})})
		replace(nocase)
		require.Equal(t, do.NewID(1, 5, 0), named("åSA")[0].ID)

		replace(plain)
		raw(t, address, `UPDATE "Hero" SET "Name" = CASE "Name" WHEN 'Bo' THEN 'Åsa' ELSE 'Bo' END`)
		replace(nocase)
		require.Equal(t, do.NewID(1, 5, 1), named("åSA")[0].ID)

		raw(t, address, `UPDATE "Hero" SET "Name" = 'Cy', "otpd_nocase_Name" = NULL WHERE "Name" = 'Bo'`)
		replace(nocase)
		require.Len(t, named("CY"), 1)
	})
}
