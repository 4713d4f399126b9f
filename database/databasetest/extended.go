package databasetest

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/wire"
)

// extended skips a test of the optional interface database.ExtendedQuerier unless the backend has it.
func (d *db) extended() *db {
	if q, ok := d.Backend.(database.ExtendedQuerier); !ok || !q.CanQueryExtended() {
		d.t.Skip("the backend is no ExtendedQuerier")
	}
	return d
}

// inOrder checks the pages of an ordered select in both directions, its count, and the ranks of its first, middle and last row.
func (d *db) inOrder(op database.Op, want []do.ID) {
	d.t.Helper()
	what := fmt.Sprintf("%v by %v, then %v", op.Where, op.Order, op.Order.Then)
	op.Kind, op.All = database.OpSelect, true
	require.Equal(d.t, want, rowIDs(d.pages(op, func() {})), what)
	op.Backward = true
	require.Equal(d.t, reversed(want), rowIDs(d.pages(op, func() {})), "backward: %s", what)
	if len(want) == 0 {
		return
	}
	for _, at := range []int{0, len(want) / 2, len(want) - 1} {
		rank := database.Op{Kind: database.OpRank, ID: want[at], Class: op.Class, Where: op.Where, Order: op.Order}
		require.EqualValues(d.t, at+1, d.must(rank).Count, "rank: %s", what)
	}
}

// texts has strings that a locale would order differently, and prefixes that LIKE or a bound with one more byte would get wrong.
func (s *suite) texts(t *testing.T) {
	texts := []string{
		"", " a", "%", "100%", "100x", "An", "Anna", "Anton", "An~", "Ao", "Zed", `\`, `\x`, "_", "a-c", "a_a", "ab", "adam", "anne", "eu:1", "eu:2",
		"eu;", "z\x7f", "z\x7fa", "z\u0080", "zÿ", "zÿa", "zĀ", "é", "\ud7ff", "\ud7ffa", "\ue000", "\uffff", "\uffffa", "😀", "😀\U0010ffff", "😁",
		"\U0010ffff", "\U0010ffff\U0010ffffa",
	}
	require.True(t, slices.IsSorted(texts))
	d := s.openWith(t, decl.Class{Name: "Hero", Fields: []decl.Field{
		field(t, "Index", "string", "db index"), field(t, "Unique", "string", "db unique"), field(t, "Name", "string", "db unique nocase"),
	}}).extended()
	hero := d.class("Hero")
	var ids []do.ID
	for i, text := range texts {
		ids = append(ids, id(uint64(100-i)))
		v := fields.AppendString(nil, text)
		d.must(database.Op{Kind: database.OpCreate, ID: ids[i], Class: hero, Fields: fields.MapOf(
			fields.Pair{Number: d.number("Hero", "Index"), Value: v}, fields.Pair{Number: d.number("Hero", "Unique"), Value: v})})
	}
	for _, name := range []string{"Index", "Unique"} {
		n := d.number("Hero", name)
		d.inOrder(database.Op{Class: hero, Limit: 7, Order: &database.Order{Field: n}}, ids)
		d.inOrder(database.Op{Class: hero, Limit: 7, Order: &database.Order{Field: n, Desc: true}}, reversed(ids))
		for i, text := range texts {
			end := i
			for end < len(texts) && strings.HasPrefix(texts[end], text) {
				end++
			}
			for is, want := range map[wire.Comparison][]do.ID{wire.Prefix: ids[i:end], wire.Equal: ids[i : i+1], wire.LessOrEqual: ids[:i+1]} {
				where := []database.Condition{{Field: n, Is: is, Value: fields.AppendString(nil, text)}}
				found := d.must(database.Op{Kind: database.OpSelect, Class: hero, Where: where, Order: &database.Order{Field: n}})
				require.Equal(t, want, rowIDs(found.Rows), "%s %s %q", name, is, text)
			}
		}
	}

	for i, name := range []string{"@x", "[x", "ΟΔΟΣΑ", "Straße", "zed", "ZOE"} {
		d.must(d.create(id(uint64(i+1)), "Hero", "Name", strconv.Quote(name)))
	}
	for prefix, want := range map[string][]do.ID{"Z": {id(5), id(6)}, "zo": {id(6)}, "STRAS": {id(4)}, "οδος": {id(3)}, "@": {id(1)}, "q": nil} {
		where := []database.Condition{d.where("Hero", "Name", wire.Prefix, strconv.Quote(prefix))}
		require.Equal(t, want, rowIDs(d.must(database.Op{Kind: database.OpSelect, Class: hero, Where: where}).Rows), prefix)
	}
}

// twoFields compares random orders by two fields with a sorted slice, with and without an index over both. Many values are equal, and some
// are absent.
func (s *suite) twoFields(t *testing.T) {
	names := []string{"A", "B", "C"}
	class := decl.Class{
		Name: "Score",
		Fields: []decl.Field{
			field(t, "A", "int16", "db index"),
			field(t, "B", "string", "db index"),
			field(t, "C", "uint64", "db index"),
		},
	}
	class.Fields[0].Indexes.ThenBy, class.Fields[1].Indexes.ThenBy = []string{"B", "C"}, []string{"C"}
	d := s.openWith(t, class).extended()
	value := func(i, v int) string {
		return [][]string{{"-7", "0", "5", "9"}, {"B", "Z", "a", "b"}, {"0", "1", "9", "18446744073709551615"}}[i][v]
	}
	random := rand.New(rand.NewPCG(3, 4))
	rows := map[do.ID][3]int{} // -1: absent
	var all []do.ID
	var creates []database.Op
	for n := range uint64(120) {
		var row [3]int
		var values []string
		for i := range row {
			if row[i] = (random.IntN(13)+2)/3 - 1; row[i] >= 0 {
				values = append(values, names[i], value(i, row[i]))
			}
		}
		rows[id(n+1)], all, creates = row, append(all, id(n+1)), append(creates, d.create(id(n+1), "Score", values...))
	}
	d.do(creates...)
	for round := range 60 {
		by, signs := random.Perm(3), [2]int{1 - 2*random.IntN(2), 1 - 2*random.IntN(2)}
		want, op := slices.Clone(all), database.Op{Class: d.class("Score"), Limit: 3 + random.IntN(25)}
		limit := func(i int, is wire.Comparison) {
			bound := random.IntN(4)
			op.Where = append(op.Where, d.where("Score", names[i], is, value(i, bound)))
			want = slices.DeleteFunc(want, func(id do.ID) bool { return rows[id][i] < 0 || !meets(rows[id][i], is, bound) })
		}
		if random.IntN(2) == 0 {
			limit(random.IntN(3), wire.Comparison(1+random.IntN(5)))
		}
		op.Order = &database.Order{Field: d.number("Score", names[by[1]]), Desc: signs[1] < 0}
		if round%3 == 0 { // the best of one level
			limit(by[0], wire.Equal)
		} else {
			op.Order = &database.Order{Field: d.number("Score", names[by[0]]), Desc: signs[0] < 0, Then: op.Order}
		}
		want = slices.DeleteFunc(want, func(id do.ID) bool { return rows[id][by[0]] < 0 || rows[id][by[1]] < 0 })
		slices.SortFunc(want, func(a, b do.ID) int {
			return cmp.Or(signs[0]*(rows[a][by[0]]-rows[b][by[0]]), signs[1]*(rows[a][by[1]]-rows[b][by[1]]), a.Compare(b))
		})
		d.inOrder(op, append([]do.ID(nil), want...))
	}
}

func withDefault(t *testing.T, f decl.Field, value string) decl.Field {
	f.Default = text(t, f.Type, value)
	return f
}

// newField appends fields to a class with rows. Later rows lack them too, as those of an older program do.
func (s *suite) newField(t *testing.T) {
	class := decl.Class{Name: "Hero", Fields: []decl.Field{field(t, "Gold", "int32", "required db")}}
	d := s.openWith(t, class).extended()
	d.do(d.create(id(1), "Hero"), d.create(id(2), "Hero"), d.create(id(3), "Hero"))
	class.Fields = append(class.Fields,
		withDefault(t, field(t, "Rating", "int32", "required db index"), "1000"),
		withDefault(t, field(t, "Title", "string", "db index"), `"it's 100%s $1 ?"`),
		withDefault(t, field(t, "Seat", "int32", "required db unique"), "1000"),
		withDefault(t, field(t, "Nick", "string", "required db unique nocase"), "Nobody"),
		field(t, "Optional", "int32", "db index"))
	d.apply(schemaOf(t, class))
	d.must(d.create(id(4), "Hero"))
	d.must(d.create(id(5), "Hero", "Rating", "5", "Title", "a", "Seat", "5", "Nick", "a"))
	d.must(d.create(id(6), "Hero", "Rating", "2000", "Title", "z", "Seat", "2000", "Nick", "Z"))
	d.must(d.create(id(7), "Hero", "Rating", "1", "Title", "b", "Seat", "1", "Nick", "b"))
	hero, names := d.class("Hero"), []string{"Rating", "Title", "Seat", "Nick"}
	for _, name := range names {
		d.must(database.Op{Kind: database.OpSet, ID: id(7), Unset: []fields.Number{d.number("Hero", name)}})
	}
	old := []do.ID{id(1), id(2), id(3), id(4), id(7)}
	for i, name := range names {
		f := hero.FieldByName(name)
		require.Equal(t, old, rowIDs(d.must(database.Op{Kind: database.OpFind, Class: hero, Field: f.Number, Value: f.Default}).Rows), name)
		for is, want := range map[wire.Comparison]int{wire.Equal: 5, wire.Less: 1, wire.GreaterOrEqual: 6} {
			count := database.Op{Kind: database.OpCount, Class: hero, Where: []database.Condition{{Field: f.Number, Is: is, Value: f.Default}}}
			require.EqualValues(t, want, d.must(count).Count, "%s %s", name, is)
		}
		next := &database.Order{Field: d.number("Hero", names[(i+1)%len(names)])}
		for _, op := range []database.Op{
			{Order: &database.Order{Field: f.Number, Desc: true}},
			{Order: &database.Order{Field: f.Number, Desc: true, Then: next}},
			{Order: &database.Order{Field: f.Number, Desc: true}, Where: []database.Condition{d.where("Hero", "Seat", wire.Greater, "0")}},
		} {
			op.Class, op.Limit = hero, 2
			d.inOrder(op, slices.Concat([]do.ID{id(6)}, old, []do.ID{id(5)}))
		}
	}
	d.inOrder(database.Op{Class: hero, Limit: 2, Order: &database.Order{Field: d.number("Hero", "Optional")}}, nil)
	d.must(d.create(id(8), "Hero", "Seat", "1000", "Nick", "Nobody")) // the old rows do not hold these
	require.EqualValues(t, 1, d.must(database.Op{Kind: database.OpGet, ID: id(1)}).Version)
	plan, err := d.Plan(d.ctx, d.schema)
	require.NoError(t, err)
	require.Empty(t, plan.Additive)
}

// newFieldTypes gives old rows each value of each type, as the default of a field that gets its index in a later release.
func (s *suite) newFieldTypes(t *testing.T) {
	class := decl.Class{Name: "Typed", Fields: []decl.Field{field(t, "Gold", "int32", "db")}}
	d := s.openWith(t, class).extended()
	d.must(d.create(id(1), "Typed"))
	for i, c := range ascending {
		class.Fields = append(class.Fields, field(t, fmt.Sprint("F", i), c.typ, "required db"))
		for n, v := range c.values {
			class.Fields = append(class.Fields, withDefault(t, field(t, fmt.Sprint("F", i, "_", n), c.typ, "required db"), v))
		}
	}
	d.apply(schemaOf(t, class))
	for i := range class.Fields[1:] {
		class.Fields[i+1].Keywords |= fields.Index
	}
	d.apply(schemaOf(t, class))
	for _, f := range d.class("Typed").Fields()[1:] {
		found := d.must(database.Op{Kind: database.OpFind, Class: d.class("Typed"), Field: f.Number, Value: f.Initial()})
		require.Len(t, found.Rows, 1, "%s = %s", f.Type, f.Type.Text(f.Initial()))
	}
}

func (s *suite) lookalikes(t *testing.T) {
	d := s.openWith(t, named(t, "db unique nocase")).extended()
	d.do(d.create(id(1), "Hero", "Name", "Admin"), d.create(id(2), "Hero", "Name", "Нero"), d.create(id(3), "Hero", "Name", "Аdmin"))
	next := schemaOf(t, named(t, "db unique nocase nolookalike"))
	rekey := func() error {
		if r, ok := d.Backend.(database.Replacer); ok { // the index of the old keys has to go
			_, err := r.Replace(d.ctx, next)
			return err
		}
		_, err := d.SetSchema(d.ctx, 1, next)
		return err
	}
	err := rekey()
	require.ErrorIs(t, err, database.ErrSchema)
	require.ErrorContains(t, err, fmt.Sprintf(`"Admin" (%s) and "Аdmin" (%s)`, id(1), id(3)))
	d.must(database.Op{Kind: database.OpDelete, ID: id(3)})
	require.NoError(t, rekey())
	d.schema = next

	name := d.number("Hero", "Name")
	for _, taken := range []string{"ADMIN", "Ad\u200bmin", "Ad\u00admin", "Аdmin", "admіn", "ＡＤＭＩＮ", "ADМIN", "Admin\ufe0f", "\u3164Admin", "𝐀𝐝𝐦𝐢𝐧", "hero", "Ηero"} {
		require.Equal(t, name, d.fails(database.ErrUnique, d.create(id(9), "Hero", "Name", strconv.Quote(taken))).Field, taken)
	}
	for i, free := range []string{"Admln", "Adrnin", "Admín", "Иван", "Ивана", "李娜"} {
		d.must(d.create(id(uint64(10+i)), "Hero", "Name", free))
	}
	where := []database.Condition{d.where("Hero", "Name", wire.Prefix, "иВ")}
	require.Equal(t, []do.ID{id(13), id(14)}, rowIDs(d.must(database.Op{Kind: database.OpSelect, Class: d.class("Hero"), Where: where}).Rows))
}
