package databasetest

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// together is a group of writes.
func together(parts ...database.Op) database.Op {
	return database.Op{Kind: database.OpGroup, Parts: parts}
}

// setOf is a set of fields of an avatar.
func (d *db) setOf(n uint64, values ...string) database.Op {
	return database.Op{Kind: database.OpSet, ID: id(n), Class: d.class("Avatar"), Fields: d.values("Avatar", values...)}
}

// wrongParts returns writes that do not succeed together. Objects 1 and 3 have versions 2 and 1, and 1 has the name "a".
func (d *db) wrongParts() []wrongParts {
	set, expecting := d.setOf, func(version uint64, op database.Op) database.Op {
		op.Expect = version
		return op
	}
	remove := func(n uint64) database.Op {
		return database.Op{Kind: database.OpDelete, ID: id(n), Class: d.class("Avatar")}
	}
	late := set(2, "Gold", "0")
	late.Epoch = d.oldEpoch(late.ID)
	return []wrongParts{
		{database.ErrUnique, id(2), []database.Op{set(1, "Gold", "0"), set(2, "Name", `"a"`, "Gold", "0"), set(3, "Gold", "1")}},
		{database.ErrNotFound, id(9), []database.Op{set(1, "Gold", "0"), set(9, "Gold", "0")}},
		{database.ErrNotFound, id(9), []database.Op{set(9, "Gold", "0"), set(1, "Gold", "0")}},
		{database.ErrNotFound, id(9), []database.Op{set(1, "Gold", "0"), remove(9)}},
		{database.ErrExists, id(3), []database.Op{set(1, "Gold", "0"), d.create(id(3), "Avatar")}},
		{database.ErrField, id(2), []database.Op{set(1, "Gold", "0"), set(2, "Pos", "{X:1 Y:2}")}},
		{database.ErrVersion, id(3), []database.Op{expecting(2, set(1, "Gold", "0")), expecting(2, set(3, "Gold", "0"))}},
		{database.ErrVersion, id(2), []database.Op{remove(1), expecting(7, remove(2))}},
		{database.ErrEpoch, id(2), []database.Op{set(1, "Gold", "0"), late}},
	}
}

type wrongParts struct {
	want  error
	at    do.ID // the object at fault
	parts []database.Op
}

func (s *suite) groupWhole(t *testing.T) {
	d := s.openWith(t, avatar(t))
	for n, name := range []string{`"a"`, `"b"`, `"c"`} {
		d.must(d.create(id(uint64(n+1)), "Avatar", "Name", name, "Gold", "10"))
	}
	r := d.must(together(d.setOf(2, "Gold", "7"), d.setOf(1, "Gold", "13")))
	require.Equal(t, []database.Row{{ID: id(2), Version: 2}, {ID: id(1), Version: 2}}, r.Rows)

	was := []fields.Map{d.all(id(1)), d.all(id(2)), d.all(id(3))}
	for _, c := range d.wrongParts() {
		// Beside enough other sets to share a statement with. Those succeed.
		rs := d.do(together(c.parts...), d.setOf(4, "Gold", "1"), together(d.create(id(5), "Avatar")), together(d.setOf(5, "Gold", "5")))
		require.ErrorIs(t, rs[0].Err, c.want)
		require.Len(t, rs[0].Rows, 1)
		require.Equal(t, c.at, rs[0].Rows[0].ID, "%v: the object at fault", c.want)
		require.Equal(t, was, []fields.Map{d.all(id(1)), d.all(id(2)), d.all(id(3))}, "%v: nothing is changed", c.want)
		require.ErrorIs(t, rs[1].Err, database.ErrNotFound)
		require.NoError(t, rs[2].Err)
		require.NoError(t, rs[3].Err)
		d.must(together(database.Op{Kind: database.OpDelete, ID: id(5), Expect: 2}))
	}

	// In the order of the parts: a name is free for the second object after the first has given it up.
	d.must(together(
		d.setOf(1, "Name", `"z"`), d.setOf(2, "Name", `"a"`),
		database.Op{Kind: database.OpDelete, ID: id(3)}, d.create(id(6), "Avatar", "Name", `"c"`),
	))
	require.Equal(t, d.values("Avatar", "Name", `"a"`, "Gold", "7"), d.all(id(2)))
	d.fails(database.ErrNotFound, database.Op{Kind: database.OpGet, ID: id(3)})

	for _, parts := range [][]database.Op{
		nil,
		{d.setOf(1, "Gold", "1"), d.setOf(1, "Gold", "2")},
		{d.setOf(1, "Gold", "1"), {Kind: database.OpGet, ID: id(2)}},
		{d.setOf(1, "Gold", "1"), together(d.setOf(2, "Gold", "1"))},
	} {
		d.fails(database.ErrValue, together(parts...))
	}
}

// groupLeavesOut has a worker write groups with values that are never taken. All else in them is written together.
func (s *suite) groupLeavesOut(t *testing.T) {
	d := s.openWith(t, avatar(t))
	for n, name := range []string{`"a"`, `"b"`, `"c"`} {
		d.must(d.create(id(uint64(n+1)), "Avatar", "Name", name, "Gold", "10"))
	}
	var gone []database.Op
	for n := range uint64(20) {
		gone = append(gone, d.setOf(n+10, "Gold", "1"))
	}
	work := database.Work{Schema: d.schema, Ops: []database.Op{
		together(append(gone, d.setOf(3, "Gold", "10"))...),
		together(d.setOf(1, "Gold", "7"), d.setOf(2, "Name", `"c"`, "Gold", "13"), d.setOf(9, "Gold", "1"), d.setOf(3, "Name", `"b"`)),
	}}
	got := work.Run(d.ctx, d).Body.(*wire.DBWorked).Results
	require.Len(t, got, 2)
	require.Len(t, got[0].Lost, len(gone), "however many are wrong")
	require.Equal(t, []wire.DBRow{{DO: id(3), Row: 2}}, got[0].Rows)
	require.Equal(t, wire.CodeOK, got[1].Code, got[1].Text)
	name, gold := d.class("Avatar").FieldByName("Name").Number, d.class("Avatar").FieldByName("Gold").Number
	for i, want := range []wire.DBLost{
		{DO: id(2), Fields: []fields.Number{name}, Code: wire.CodeUnique},
		{DO: id(9), Fields: []fields.Number{gold}, Code: wire.CodeNoObject},
		{DO: id(3), Fields: []fields.Number{name}, Code: wire.CodeUnique},
	} {
		got[1].Lost[i].Text = ""
		require.Equal(t, want, got[1].Lost[i])
	}
	require.Equal(t, []wire.DBRow{{DO: id(1), Row: 2}, {DO: id(2), Row: 2}}, got[1].Rows)
	require.Equal(t, d.values("Avatar", "Name", `"a"`, "Gold", "7"), d.all(id(1)))
	require.Equal(t, d.values("Avatar", "Name", `"b"`, "Gold", "13"), d.all(id(2)))
	require.Equal(t, d.values("Avatar", "Name", `"c"`, "Gold", "10"), d.all(id(3)))
}

// groupsShare has a batch of so many groups that they share statements. One of them is refused in the second round.
func (s *suite) groupsShare(t *testing.T) {
	const groups, each = 20, 3
	d := s.openWith(t, avatar(t))
	var create, write []database.Op
	for g := range uint64(groups) {
		var parts []database.Op
		for i := range uint64(each) {
			n := g*each + i + 1
			create = append(create, d.create(id(n), "Avatar", "Gold", "0"))
			parts = append(parts, d.setOf(n, "Gold", fmt.Sprint(n)))
			parts[i].Expect = 1
		}
		write = append(write, together(parts...))
	}
	d.do(create...)
	for _, r := range d.do(write...) {
		require.NoError(t, r.Err)
		require.Len(t, r.Rows, each)
	}
	for g := range write {
		for i := range write[g].Parts {
			p := &write[g].Parts[i]
			p.Expect, p.Fields = 2, d.values("Avatar", "Gold", "-1")
		}
	}
	write[7].Parts[2].Expect = 1
	for g, r := range d.do(write...) {
		gold := "-1"
		if g == 7 {
			require.ErrorIs(t, r.Err, database.ErrVersion)
			require.EqualValues(t, 2, r.Rows[0].Version, "the one that it has")
		} else {
			require.NoError(t, r.Err)
		}
		for i := range write[g].Parts {
			if g == 7 {
				gold = fmt.Sprint(g*each + i + 1)
			}
			require.Equal(t, d.values("Avatar", "Gold", gold), d.all(write[g].Parts[i].ID), "group %d", g)
		}
	}
}

// groupsSideBySide has workers write the same few rows in groups, in any order. In the end, all rows are from one group.
func (s *suite) groupsSideBySide(t *testing.T) {
	const workers, rounds, objects = 4, 15, 6
	d := s.openWith(t, avatar(t))
	for n := range uint64(objects) {
		d.must(d.create(id(n+1), "Avatar", "Gold", "0"))
	}
	require.NoError(t, parallel(workers, func(w int) error {
		random := rand.New(rand.NewPCG(uint64(w), 1))
		for n := range rounds {
			var parts []database.Op
			for _, i := range random.Perm(objects) {
				parts = append(parts, d.setOf(uint64(i+1), "Gold", fmt.Sprint(w*rounds+n+1)))
			}
			rs, err := d.Do(d.ctx, d.schema, []database.Op{together(parts...)})
			if err != nil {
				return err
			}
			if rs[0].Err != nil {
				return rs[0].Err
			}
		}
		return nil
	}))
	for n := range uint64(objects) {
		require.Equal(t, d.all(id(1)), d.all(id(n+1)))
	}
}
