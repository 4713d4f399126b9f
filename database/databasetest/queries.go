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
	d := s.openWith(t, do.ClassDecl{Name: "Score", Fields: []do.FieldDecl{field(t, "A", "int16(0..9)", "db index"), field(t, "B", "int16(0..9)", "db index")}}).querier()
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
	class := do.ClassDecl{Name: "Typed"}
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

func named(t *testing.T, keywords string) do.ClassDecl {
	return do.ClassDecl{Name: "Hero", Fields: []do.FieldDecl{field(t, "Name", "string(max 24)", keywords)}}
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
	item := do.ClassDecl{Name: "Item", Fields: []do.FieldDecl{field(t, "Worth", "int32", "db")}, Traits: do.Traits{Subclasses: true}}
	d := s.openWith(t, item, do.ClassDecl{Name: "Cone", Parents: []string{"Item"}}, avatar(t)).extended()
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
