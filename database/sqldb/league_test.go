package sqldb

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/internal/class/evolve"
	"github.com/otpd/otpd/wire"
)

// league is a table of standings with skewed values, and a deliberately simple model of it. Rows are numbered from 1,
// in the order of their ids. The model has each value as a number: a string is that number with eight digits.
type league struct {
	address string
	backend *Backend
	schema  *do.Schema
	size    int
	sorted  map[string][]int // the rows in each order that was asked for
}

const leaguePage = 10

// leagueFields has the value of row i among n, in SQL and in Go.
var leagueFields = []struct {
	name, decl, sql string
	value           func(i, n int) int
}{
	{"Player", "index int32", "i", func(i, _ int) int { return i }},
	{"Season", "index int32", "1 + i / (N - 30)", func(i, n int) int { return 1 + i/(n-30) }},
	{"Region", "index int32", "i % 4", func(i, _ int) int { return i % 4 }},
	{"Rating", "index int32", "i * 919 % 1000", func(i, _ int) int { return i * 919 % 1000 }},
	{"Level", "index int32", "(i - 1) * 4 / N", func(i, n int) int { return (i - 1) * 4 / n }},
	{"XP", "index int32", "i % 2 * (i % 51)", func(i, _ int) int { return i % 2 * (i % 51) }},
	{"Club", "index id", "i % (N / 20)", func(i, n int) int { return i % (n / 20) }},
	{"Key", "index string", "i * 997 % N", func(i, n int) int { return i * 997 % n }},
	{"Name", "unique string", "i", func(i, _ int) int { return i }},
}

// newLeague makes the empty table. Level has an index together with XP.
func newLeague(t testing.TB, address string, size int, reversed bool) *league {
	var members []string
	for _, f := range leagueFields {
		members = append(members, f.name+" required,db,"+f.decl)
	}
	if reversed {
		slices.Reverse(members)
	}

	own := evolve.Own(declared(t, "Standing", members...).Class("Standing"))
	own[slices.IndexFunc(own, func(f decl.Field) bool { return f.Name == "Level" })].Indexes.ThenBy = []string{"XP"}
	s, err := evolve.NewSchema([]decl.Class{{Name: "Standing", Fields: own}}, nil)
	require.NoError(t, err)

	b, err := Open(t.Context(), address)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, b.Close()) })
	_, err = b.SetSchema(t.Context(), 0, s)
	require.NoError(t, err)

	address, _, _ = strings.Cut(address, "&pool_")
	if b.isPostgres() {
		raw(t, address, `ALTER TABLE "Standing" SET (autovacuum_enabled = false)`)
	}
	return &league{address: address, backend: b, schema: s, size: size, sorted: map[string][]int{}}
}

// insert writes some of the rows.
func (l *league) insert(t testing.TB, first, last int) {
	now, id, text := "''", "printf('00000000-0000-0000-0000-%%012x', %s)", "printf('%%08d', %s)"
	if l.backend.isPostgres() {
		now, id, text = "now()", "lpad(to_hex(%s), 32, '0')::uuid", "lpad((%s)::text, 8, '0')"
	}

	names := "otpd_id, otpd_version, otpd_created, otpd_updated"
	values := fmt.Sprintf(id, "i") + ", 1, " + now + ", " + now
	for _, f := range leagueFields {
		form := cmp.Or(map[string]string{"id": id, "string": text}[strings.Fields(f.decl)[1]], "%s")
		names += ", " + quote(f.name)
		values += ", " + fmt.Sprintf(form, strings.ReplaceAll(f.sql, "N", strconv.Itoa(l.size)))
	}

	rows := fmt.Sprintf("WITH RECURSIVE n(i) AS (SELECT %d UNION ALL SELECT i + 1 FROM n WHERE i < %d)", first, last)
	statements := []string{fmt.Sprintf(`%s INSERT INTO "Standing" (%s) SELECT %s FROM n`, rows, names, values)}
	if !l.backend.isPostgres() {
		statements = slices.Insert(statements, 0, "PRAGMA cache_size = 250000")
	}
	raw(t, l.address, statements...)
}

func (l *league) value(field string, row int) int {
	for i := range leagueFields {
		if leagueFields[i].name == field {
			return leagueFields[i].value(row, l.size)
		}
	}
	panic("no field " + field)
}

// test is a condition. "^" stands for a prefix.
type test struct {
	field, is, text string
	first, last     int // the values that meet it
}

// parseTests reads conditions such as "Season = 1, Key ^ 0012".
func parseTests(text string) (tests []test) {
	for words := range slices.Chunk(strings.Fields(strings.ReplaceAll(text, ",", "")), 3) {
		c := test{field: words[0], is: words[1], text: words[2], first: -1, last: 1 << 30}
		n, _ := strconv.Atoi(c.text)
		switch c.is {
		case "=":
			c.first, c.last = n, n
		case "<":
			c.last = n - 1
		case "<=":
			c.last = n
		case ">":
			c.first = n + 1
		case ">=":
			c.first = n
		case "^":
			c.first, _ = strconv.Atoi((c.text + "00000000")[:8])
			c.last, _ = strconv.Atoi((c.text + "99999999")[:8])
		}
		tests = append(tests, c)
	}
	return tests
}

func (c test) String() string { return c.field + " " + c.is + " " + c.text }

// question is a query about a league.
type question struct {
	kind     database.OpKind
	where    []test
	order    []string // names of fields, with a minus if they descend
	from     int      // the row beside which the page begins, or whose rank is asked for; 0: none
	backward bool
}

func (q question) String() string {
	return fmt.Sprintf("%v where %v by %v from %d, backward: %t", q.kind, q.where, q.order, q.from, q.backward)
}

func (l *league) op(t testing.TB, q question) database.Op {
	class := l.schema.Class("Standing")
	encode := func(f *do.Field, text string) []byte {
		n, err := strconv.Atoi(text)
		require.NoError(t, err)
		switch id := heroID(n); f.Type.Kind() {
		case fields.KindString:
			return fields.AppendString(nil, text)
		case fields.KindID:
			return fields.AppendBin(nil, id[:])
		}
		return fields.AppendInt(nil, int64(n))
	}

	op := database.Op{Kind: q.kind, Class: class, Limit: leaguePage, All: true, Backward: q.backward}
	for _, c := range q.where {
		f, is := class.FieldByName(c.field), wire.Equal
		for is < wire.Prefix && is.String() != c.is {
			is++
		}
		op.Where = append(op.Where, database.Condition{Field: f.Number, Is: is, Value: encode(f, c.text)})
	}

	for _, by := range slices.Backward(q.order) {
		name, desc := strings.CutPrefix(by, "-")
		f := class.FieldByName(name)
		op.Order = &database.Order{Field: f.Number, Desc: desc, Then: op.Order}
		if q.kind == database.OpSelect && q.from != 0 {
			op.Order.Value = encode(f, fmt.Sprintf("%08d", l.value(name, q.from)))
		}
	}

	switch q.kind {
	case database.OpFind:
		op.Field, op.Value, op.Where = op.Where[0].Field, op.Where[0].Value, nil
	case database.OpRank:
		op.ID = heroID(q.from)
	case database.OpSelect:
		op.After = heroID(q.from)
	}
	return op
}

// inOrder returns all rows in an order.
func (l *league) inOrder(order []string) []int {
	name := strings.Join(order, " ")
	if l.sorted[name] != nil {
		return l.sorted[name]
	}

	rows, keys := make([]int, l.size), make([]int64, l.size+1)
	for i := range rows {
		rows[i] = i + 1
		for _, by := range order {
			field, desc := strings.CutPrefix(by, "-")
			value := int64(l.value(field, i+1))
			if desc {
				value = -value
			}
			keys[i+1] = keys[i+1]<<30 + value
		}
	}

	slices.SortFunc(rows, func(a, b int) int { return cmp.Or(cmp.Compare(keys[a], keys[b]), a-b) })
	l.sorted[name] = rows
	return rows
}

// meets reports whether a row meets the conditions on some fields.
func (l *league) meets(row int, where []test, on ...string) bool {
	for _, c := range where {
		if on != nil && !slices.Contains(on, c.field) {
			continue
		}
		if value := l.value(c.field, row); value < c.first || value > c.last {
			return false
		}
	}
	return true
}

// answer returns what numbersOf should, and how many rows the cheapest plan reads.
func (l *league) answer(q question) (numbers []int, cheapest int) {
	rows := l.inOrder(q.order)
	if q.backward {
		rows = slices.Clone(rows)
		slices.Reverse(rows)
	}

	switch at := slices.Index(rows, q.from); {
	case q.kind != database.OpRank:
		rows = rows[at+1:]
	case l.meets(q.from, q.where):
		rows = rows[:at+1]
	default:
		return []int{0}, 1
	}

	counts := q.kind == database.OpCount || q.kind == database.OpRank
	for i, row := range rows {
		if l.meets(row, q.where) {
			numbers = append(numbers, row)
		}
		if !counts && len(numbers) == leaguePage {
			rows = rows[:i+1]
			break
		}
	}
	if counts {
		numbers = []int{len(numbers)}
	}
	return numbers, l.cheapestPlan(q, rows)
}

// cheapestPlan returns the least number of rows that one index has to supply. An index in the order of the query has to
// supply only those among the rows that the query passes, and any other all that meet the conditions on its fields.
func (l *league) cheapestPlan(q question, passed []int) int {
	all := l.inOrder(nil)
	cheapest := len(all)
	try := func(rows []int, on ...string) {
		n := 0
		for i := 0; i < len(rows) && n < cheapest; i++ {
			if l.meets(rows[i], q.where, on...) {
				n++
			}
		}
		cheapest = n
	}

	by := "id"
	if len(q.order) > 0 {
		by = strings.TrimPrefix(q.order[0], "-")
	}
	if len(q.order) < 2 || by == "Level" {
		try(passed, by)
	} else { // no index has both fields, so rows with the same first value may have to be read, too
		var ties []int
		for _, row := range all {
			is := func(other int) bool { return l.value(by, row) == l.value(by, other) }
			if len(passed) > 0 && (is(passed[0]) || is(passed[len(passed)-1])) {
				ties = append(ties, row)
			}
		}
		try(append(ties, passed...), by)
	}

	for _, c := range q.where {
		try(all, c.field)
		if c.is == "=" && by == "id" {
			try(passed, c.field)
		}
		if c.is == "=" && c.field == "Level" {
			try(all, "Level", "XP")
		}
		if c.is == "=" && c.field == "Level" && by == "XP" {
			try(passed, "Level", "XP")
		}
	}
	return cheapest
}
