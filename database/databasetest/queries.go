package databasetest

import (
	"cmp"
	"fmt"
	"math"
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

// querier skips a test of the optional interface database.Querier unless the backend has it.
func (d *db) querier() *db {
	if q, ok := d.Backend.(database.Querier); !ok || !q.CanQuery() {
		d.t.Skip("the backend is no Querier")
	}
	return d
}

func (d *db) where(class, name string, is wire.Comparison, value string) database.Condition {
	f := d.class(class).Field(d.number(class, name))
	return database.Condition{Field: f.Number, Is: is, Value: text(d.t, f.Type.Bare(), value)}
}

func rowIDs(rows []database.Row) (ids []do.ID) {
	for _, r := range rows {
		ids = append(ids, r.ID)
	}
	return ids
}

func reversed(ids []do.ID) (list []do.ID) {
	for _, id := range slices.Backward(ids) {
		list = append(list, id)
	}
	return list
}

// meets reports whether a comparison holds between two numbers.
func meets(a int, is wire.Comparison, b int) bool {
	return map[wire.Comparison]bool{wire.Equal: a == b, wire.Less: a < b, wire.LessOrEqual: a <= b, wire.Greater: a > b, wire.GreaterOrEqual: a >= b}[is]
}

// queries compares random selects, counts and ranks with a sorted slice. Many values are equal, and some are absent.
func (s *suite) queries(t *testing.T) {
	names := []string{"A", "B"}
	d := s.openWith(t, decl.Class{
		Name:   "Score",
		Fields: []decl.Field{field(t, "A", "int16(0..9)", "db index"), field(t, "B", "int16(0..9)", "db index")},
	}).querier()
	random := rand.New(rand.NewPCG(1, 2))
	type row struct {
		id     do.ID
		values [2]int // -1: absent
	}
	var all []row
	var creates []database.Op
	for n := range uint64(150) {
		r := row{id(n + 1), [2]int{random.IntN(11) - 1, random.IntN(11) - 1}}
		var values []string
		for i, v := range r.values {
			if v >= 0 {
				values = append(values, names[i], strconv.Itoa(v))
			}
		}
		all, creates = append(all, r), append(creates, d.create(r.id, "Score", values...))
	}
	d.do(creates...)
	for range 60 {
		want, op := slices.Clone(all), database.Op{Class: d.class("Score"), All: true}
		for range random.IntN(3) {
			i, is, bound := random.IntN(2), wire.Comparison(1+random.IntN(5)), random.IntN(12)-1 // also beyond the limits
			op.Where = append(op.Where, d.where("Score", names[i], is, strconv.Itoa(bound)))
			want = slices.DeleteFunc(want, func(r row) bool { return r.values[i] < 0 || !meets(r.values[i], is, bound) })
		}
		ids := func() (ids []do.ID) {
			for _, r := range want {
				ids = append(ids, r.id)
			}
			return ids
		}
		op.Kind = database.OpCount
		require.EqualValues(t, len(want), d.must(op).Count, "%v", op.Where)
		op.Kind = database.OpSelect
		require.Equal(t, ids(), rowIDs(d.must(op).Rows), "%v", op.Where)

		if all := ids(); len(all) > 0 {
			back, at := op, random.IntN(len(all))
			back.Backward = true
			require.Equal(t, reversed(all), rowIDs(d.must(back).Rows), "%v", op.Where)
			back.After = all[at]
			require.Equal(t, reversed(all[:at]), rowIDs(d.must(back).Rows), "%v", op.Where)
		}

		by, sign := random.IntN(2), 1-2*random.IntN(2)
		want = slices.DeleteFunc(want, func(r row) bool { return r.values[by] < 0 })
		slices.SortFunc(want, func(a, b row) int { return cmp.Or(sign*(a.values[by]-b.values[by]), a.id.Compare(b.id)) })
		op.Order, op.Limit = &database.Order{Field: d.number("Score", names[by]), Desc: sign < 0}, 2+random.IntN(30)
		require.Equal(t, ids(), rowIDs(d.pages(op, func() {})), "%v by %v", op.Where, op.Order)
		back := op
		back.Backward = true
		require.Equal(t, reversed(ids()), rowIDs(d.pages(back, func() {})), "%v backward by %v", op.Where, op.Order)
		for range 5 {
			op.Kind, op.ID = database.OpRank, id(1+random.Uint64N(155))
			if at := slices.Index(ids(), op.ID); at >= 0 {
				require.EqualValues(t, at+1, d.must(op).Count, "%v by %v", op.Where, op.Order)
			} else {
				d.fails(database.ErrNotFound, op)
			}
		}
	}
}

func (s *suite) ranges(t *testing.T) {
	class := decl.Class{Name: "Typed"}
	for i, c := range ascending {
		class.Fields = append(class.Fields, field(t, fmt.Sprint("F", i), c.typ, "db index"))
	}
	d := s.openWith(t, class).querier()
	for i, c := range ascending {
		name := fmt.Sprint("F", i)
		for n, v := range c.values {
			d.must(d.create(id(uint64(100*i+50-n)), "Typed", name, v))
		}
		for n, v := range c.values {
			for is, want := range map[wire.Comparison]int{wire.Equal: 1, wire.Less: n, wire.GreaterOrEqual: len(c.values) - n} {
				count := database.Op{Kind: database.OpCount, Class: d.class("Typed"), Where: []database.Condition{d.where("Typed", name, is, v)}}
				require.EqualValues(t, want, d.must(count).Count, "%s %s %s", c.typ, is, v)
			}
			rank := database.Op{Kind: database.OpRank, ID: id(uint64(100*i + 50 - n)), Class: d.class("Typed"), Order: &database.Order{Field: d.number("Typed", name)}}
			require.EqualValues(t, n+1, d.must(rank).Count, "%s %s", c.typ, v)
		}
	}
}

func (s *suite) wrongQueries(t *testing.T) {
	d := s.openWith(t, avatar(t)).querier()
	d.must(d.create(id(1), "Avatar", "Team", "red"))
	team := d.where("Avatar", "Team", wire.Equal, `"red' OR 1=1 --"`)
	op := func(kind database.OpKind, c database.Condition) database.Op {
		return database.Op{Kind: kind, ID: id(1), Class: d.class("Avatar"), Where: []database.Condition{c}}
	}
	require.Zero(t, d.must(op(database.OpCount, team)).Count)
	d.fails(database.ErrNotIndexed, op(database.OpCount, d.where("Avatar", "Gold", wire.Less, "5")))
	d.fails(database.ErrValue, op(database.OpSelect, database.Condition{Field: team.Field, Is: 9, Value: team.Value}))
	d.fails(database.ErrValue, op(database.OpSelect, database.Condition{Field: team.Field, Is: wire.Less, Value: fields.AppendInt(nil, 5)}))
	d.fails(database.ErrField, op(database.OpRank, team))
}

func named(t *testing.T, keywords string) decl.Class {
	return decl.Class{Name: "Hero", Fields: []decl.Field{field(t, "Name", "string(max 24)", keywords)}}
}

func (s *suite) noCase(t *testing.T) {
	d := s.openWith(t, named(t, "db unique nocase")).querier()
	name := d.number("Hero", "Name")
	for i, same := range [][]string{
		{"Aria", "aria", "ARIA"},
		{"aria2", "Aria2"},
		{"Bo", "bO"},
		{"Straße", "STRASSE", "straẞe"},
		{"Zoe", "ZOE"},
		{"Zo\u00eb", "ZOE\u0308", "ZO\u00cb"},
		{"Οδυσσεύς", "ΟΔΥΣΣΕΎΣ"},
		{"Жанна", "жАННА"},
	} {
		own := id(uint64(100 - i))
		d.must(d.create(own, "Hero", "Name", same[0]))
		for _, other := range same {
			require.Equal(t, name, d.fails(database.ErrUnique, d.create(id(1), "Hero", "Name", other)).Field, other)
			c := d.where("Hero", "Name", wire.Equal, other)
			for _, op := range []database.Op{{Kind: database.OpFind, Field: name, Value: c.Value}, {Kind: database.OpSelect, Where: []database.Condition{c}}} {
				op.Class, op.All = d.class("Hero"), true
				require.Equal(t, []database.Row{{ID: own, Version: 1, Fields: d.values("Hero", "Name", same[0])}}, d.must(op).Rows, other)
			}
		}
	}
	list := database.Op{Kind: database.OpList, Class: d.class("Hero"), All: true, Limit: 3, Order: &database.Order{Field: name}}
	require.Equal(t, []do.ID{id(100), id(99), id(98), id(97), id(96), id(95), id(94), id(93)}, rowIDs(d.pages(list, func() {})))

	long := database.Op{Kind: database.OpFind, Class: d.class("Hero"), Field: name, Value: fields.AppendString(nil, strings.Repeat("ſſ", 12))}
	d.must(d.create(id(2), "Hero", "Name", strings.Repeat("ß", 12)))
	require.Equal(t, []do.ID{id(2)}, rowIDs(d.must(long).Rows), "a spelling that is too long to be stored")

	rename := func(n uint64, to string) database.Op {
		return database.Op{Kind: database.OpSet, ID: id(n), Fields: d.values("Hero", "Name", to)}
	}
	d.must(rename(100, "ARIA"))
	d.fails(database.ErrUnique, rename(98, "aria"))
	d.must(rename(100, "Cy"))
	d.must(rename(98, "aria"))
	d.must(database.Op{Kind: database.OpSet, ID: id(100), Unset: []fields.Number{name}})
	d.must(rename(98, "CY"))
}

func (s *suite) noCaseMigration(t *testing.T) {
	d := s.openWith(t, named(t, "db unique")).querier()
	d.do(d.create(id(1), "Hero", "Name", "Émile"), d.create(id(2), "Hero", "Name", "Bo"), d.create(id(3), "Hero", "Name", "émile"), d.create(id(4), "Hero"))
	next := schemaOf(t, named(t, "db unique nocase"))
	_, err := d.SetSchema(d.ctx, 1, next)
	require.ErrorIs(t, err, database.ErrSchema)
	require.ErrorContains(t, err, "Hero.Name cannot be unique regardless of case, because 1 of its 3 values are duplicates")
	require.ErrorContains(t, err, fmt.Sprintf(`"Émile" (%s) and "émile" (%s)`, id(1), id(3)))

	d.must(database.Op{Kind: database.OpSet, ID: id(3), Fields: d.values("Hero", "Name", "BO2")})
	d.apply(next)
	d.apply(next) // it keeps the keys
	d.fails(database.ErrUnique, d.create(id(5), "Hero", "Name", "ÉMILE"))
	d.fails(database.ErrUnique, d.create(id(5), "Hero", "Name", "bo2"))
	_, err = d.SetSchema(d.ctx, 3, schemaOf(t, named(t, "db unique")))
	require.ErrorIs(t, err, database.ErrDestructive, "the index would go on refusing names")
}

func (s *suite) deleteByBaseClass(t *testing.T) {
	item := decl.Class{
		Name: "Item", Fields: []decl.Field{field(t, "Worth", "int32", "db")}, Traits: decl.Traits{Subclasses: true},
	}
	d := s.openWith(t, item, decl.Class{Name: "Cone", Parents: []string{"Item"}}, avatar(t)).extended()
	d.do(d.create(id(1), "Cone", "Worth", "1"), d.create(id(2), "Item", "Worth", "1"), d.create(id(3), "Avatar", "Name", "a"))
	remove := func(n uint64, class string) database.Op {
		return database.Op{Kind: database.OpTransact, ID: id(10 + n), Parts: []database.Op{{Kind: database.OpDelete, ID: id(n), Class: d.class(class)}}}
	}
	d.fails(database.ErrNotFound, remove(2, "Cone"))
	d.fails(database.ErrNotFound, remove(3, "Item"))
	d.must(remove(1, "Item"))
	require.Empty(t, d.must(database.Op{Kind: database.OpList, Class: d.class("Cone")}).Rows)
}

// rowsInTransaction does what a handler that inserts and removes rows asks for.
func (s *suite) rowsInTransaction(t *testing.T) {
	d := s.openWith(t, avatar(t))
	d.do(d.create(id(1), "Avatar", "Gold", "10"), d.create(id(2), "Avatar", "Name", "old"), d.create(id(3), "Avatar", "Name", "taken"))
	try := func(tx, version uint64, name string) database.Op {
		return database.Op{Kind: database.OpTransact, ID: id(tx), Parts: []database.Op{
			{Kind: database.OpDelete, ID: id(2), Expect: version},
			{Kind: database.OpSet, ID: id(1), Class: d.class("Avatar"), Fields: d.values("Avatar", "Gold", "5")},
			d.create(id(tx), "Avatar", "Name", name),
		}}
	}
	require.Equal(t, []do.ID{id(10)}, rowIDs(d.fails(database.ErrUnique, try(10, 1, "taken")).Rows))
	require.Equal(t, []do.ID{id(2)}, rowIDs(d.fails(database.ErrVersion, try(11, 2, "new")).Rows))
	require.Equal(t, d.values("Avatar", "Gold", "10"), d.all(id(1)))
	both := d.do(try(12, 1, "old"), try(13, 1, "new"))
	require.NoError(t, both[0].Err)
	require.ErrorIs(t, both[1].Err, database.ErrNotFound)
	require.Equal(t, []do.ID{id(2)}, rowIDs(both[1].Rows))
	require.Equal(t, []do.ID{id(1), id(3), id(12)}, rowIDs(d.must(database.Op{Kind: database.OpList, Class: d.class("Avatar")}).Rows))
}

// ascending has values of all types that indexed fields can have, in order.
var ascending = []struct {
	typ    string
	values []string
}{
	{"bool", []string{"false", "true"}},
	{"int8", []string{"-128", "-1", "0", "127"}},
	{"int16", []string{"-32768", "-1", "32767"}},
	{"int32", []string{"-2147483648", "9", "10", "2147483647"}},
	{"int64", []string{"-9223372036854775808", "-10", "-9", "9", "10", "9223372036854775807"}},
	{"uint8", []string{"0", "9", "10", "255"}},
	{"uint32", []string{"9", "10", "4294967295"}},
	{"uint64", []string{"0", "9", "10", "9223372036854775807", "9223372036854775808", "18446744073709551615"}},
	{"float32", []string{"-3.4e38", "-0.5", "0", "1e-45", "0.1", "10"}},
	{"float64", []string{"-1e308", "-5e-324", "0", "9", "10", "1e308"}},
	{"float32 as int16/10%360", []string{"0", "0.1", "77.7", "359.9"}},
	{"string", []string{`""`, `"10"`, `"9"`, `"a"`, `"a'\"--"`, `"ab"`, `"b"`}},
	{"duration", []string{"-1s", "0s", "9s", "10s", "1h"}},
	{"id", []string{"00000000-0000-0000-0000-000000000000", "00010203-0405-0607-0809-0a0b0c0d0e0f", "ff010203-0405-0607-0809-0a0b0c0d0e0f"}},
}

// pages reads everything page by page, and calls between before each page except the first.
func (d *db) pages(op database.Op, between func()) (rows []database.Row) {
	d.t.Helper()
	for {
		page := d.must(op).Rows
		rows = append(rows, page...)
		if len(page) < op.Limit {
			return rows
		}
		last := page[len(page)-1]
		o := *op.Order
		o.Value, _ = last.Fields.Get(o.Field)
		require.NotEmpty(d.t, o.Value)
		if o.Then != nil {
			then := *o.Then
			then.Value, _ = last.Fields.Get(then.Field)
			o.Then = &then
		}
		op.Order, op.After = &o, last.ID
		between()
	}
}

func (s *suite) orders(t *testing.T) {
	var types []string
	for _, c := range ascending {
		types = append(types, c.typ)
	}
	all := func(*fields.Type) bool { return true }
	d := s.openWith(t, typedClass(t, "db index", all, append(types, "float64", "time")...))
	next := uint64(0)
	try := func(name string, values [][]byte) {
		n := d.number("Typed", name)
		type place struct {
			id    do.ID
			value []byte
		}
		var want []place
		begin := next
		for _, copy := range []uint64{2, 0, 1} { // ids that do not go with the values
			for i, v := range values {
				next++
				p := place{id(begin + 1 + copy*100 + uint64(len(values)-i)), v}
				want = append(want, p)
				d.must(database.Op{Kind: database.OpCreate, ID: p.id, Class: d.class("Typed"), Fields: fields.MapOf(fields.Pair{Number: n, Value: v})})
			}
		}
		next = begin + 1000
		d.must(database.Op{Kind: database.OpCreate, ID: id(next), Class: d.class("Typed")}) // without a value
		rank := func(p place) int {
			return slices.IndexFunc(values, func(v []byte) bool { return string(v) == string(p.value) })
		}
		for _, desc := range []bool{false, true} {
			slices.SortFunc(want, func(a, b place) int {
				by := rank(a) - rank(b)
				if desc {
					by = -by
				}
				if by != 0 {
					return by
				}
				return a.id.Compare(b.id)
			})
			for limit := 1; limit <= 4; limit++ {
				var got []place
				op := database.Op{
					Kind: database.OpList, Class: d.class("Typed"), Limit: limit, Want: []fields.Number{n},
					Order: &database.Order{Field: n, Desc: desc},
				}
				for _, row := range d.pages(op, func() {}) {
					v, _ := row.Fields.Get(n)
					got = append(got, place{row.ID, v})
				}
				require.Equal(t, want, got, "%s, %d in a page, descending %v", d.class("Typed").Field(n).Type, limit, desc)
			}
		}
	}
	for i, c := range ascending {
		name := fmt.Sprintf("F%d", i)
		var values [][]byte
		for _, v := range c.values {
			values = append(values, text(t, d.class("Typed").FieldByName(name).Type, v))
		}
		try(name, values)
	}
	var floats, times [][]byte
	for _, f := range []float64{math.Inf(-1), -1, 0, math.Inf(1), math.NaN()} {
		floats = append(floats, fields.AppendFloat64(nil, f))
	}
	for _, ns := range []int64{-62_135_596_800_000_000, -1_000_000, 0, 999_000, 1_700_000_000_000_000_000, 1_700_000_000_000_001_000} {
		times = append(times, fields.AppendInt(nil, ns))
	}
	try(fmt.Sprintf("F%d", len(ascending)), floats)
	try(fmt.Sprintf("F%d", len(ascending)+1), times)
}

// pagesHold checks that rows that are created, changed or deleted between two pages do not make another row be left out or
// repeated.
func (s *suite) pagesHold(t *testing.T) {
	d := s.openWith(t, avatar(t))
	name, team, gold := d.number("Avatar", "Name"), d.number("Avatar", "Team"), d.number("Avatar", "Gold")
	for n := range uint64(12) {
		d.must(d.create(id(100-n), "Avatar", "Name", fmt.Sprintf(`"m%02d"`, n), "Team", fmt.Sprintf(`"%d"`, n/5%2)))
	}
	value := func(v string) []byte { return fields.AppendString(nil, v) }
	changes := uint64(0)
	change := func() {
		changes++
		d.must(d.create(id(200+changes), "Avatar", "Name", fmt.Sprintf(`"a%02d"`, changes), "Team", `"0"`))
		d.must(d.create(id(300+changes), "Avatar", "Name", fmt.Sprintf(`"z%02d"`, changes), "Team", `"0"`))
		d.must(database.Op{Kind: database.OpDelete, ID: id(200 + changes)})
		d.must(database.Op{Kind: database.OpSet, ID: id(100 - changes%12), Fields: d.values("Avatar", "HP", "3")})
	}
	var seen []string
	find := database.Op{
		Kind: database.OpFind, Class: d.class("Avatar"), Field: team, Value: value("0"), Limit: 2, All: true,
		Order: &database.Order{Field: name, Desc: true},
	}
	for _, row := range d.pages(find, change) {
		v, _ := row.Fields.Get(name)
		s, _, err := fields.ReadString(v)
		require.NoError(t, err)
		if s[0] == 'm' {
			seen = append(seen, string(s))
		}
	}
	require.Equal(t, []string{"m11", "m10", "m04", "m03", "m02", "m01", "m00"}, seen, "those of the team")

	// The page after a row that does not exist any more.
	first := find
	first.Order = &database.Order{Field: name, Value: value("m02")}
	first.After = id(98)
	d.must(database.Op{Kind: database.OpDelete, ID: id(98)})
	rows := d.must(first).Rows
	require.Len(t, rows, 2)
	require.Equal(t, id(97), rows[0].ID)

	list := database.Op{Kind: database.OpList, Class: d.class("Avatar"), Order: &database.Order{Field: gold}}
	d.fails(database.ErrNotIndexed, list)
	list.Order = &database.Order{Field: name, Value: fields.AppendInt(nil, 1)}
	d.fails(database.ErrValue, list)
	list.Order = &database.Order{Field: 4000}
	d.fails(database.ErrField, list)
}
