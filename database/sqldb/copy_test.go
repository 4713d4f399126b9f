package sqldb

import (
	"context"
	"fmt"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/rig/tier"
)

// copiedValues has each kind of column, with the values that the two databases store differently.
var copiedValues = [][]string{
	{"bool", "true", "false"},
	{"int8", "-128"},
	{"uint16", "65535"},
	{"uint32", "4294967295"},
	{"int64", "-9223372036854775808", "9223372036854775807"},
	{"uint64", "0", "9223372036854775807", "18446744073709551615"},
	{"float32", "0.1", "-3.4e38", "1e-45"},
	{"float64", "0.1", "1e308", "-5e-324", "2"},
	{"float32 as int16/10%360", "359.9"},
	{"string", `""`, `"007"`, `"\u00e9\U0001F600'\"\\\t\n\\N"`},
	{"bytes", "0x", "0x000102ff"},
	{"duration", "-1ns"},
	{"time", "2026-02-03T04:05:06.789012Z", "1700-01-01T00:00:00Z"},
	{"id", "00010203-0405-0607-0809-0a0b0c0d0e0f"},
	{"[4]int8", "[1 -2 3 -4]"},
	{"[]uint64", "[]", "[0 18446744073709551615]"},
	{"[]string", `["" "a,b" "{}" "NULL"]`},
	{"[]bool", "[true false]"},
	{"[]float32", "[0.1 2]"},
	{"[]bytes", "[0x 0x00ff]"},
	{"[]id", "[00010203-0405-0607-0809-0a0b0c0d0e0f]"},
	{"[]time", "[2026-02-03T04:05:06.789012Z]"},
	{"[][]int32", "[[] [1 2]]"},
	{"map int64", "{}", `{"bb":9007199254740993 "c\"":-1 "aaa":0}`},
	{"{N uint64, F float64, T bytes, L []{A int8}}", "{N:18446744073709551615 F:1e308 T:0x00 L:[{A:1} {A:2}]}"},
}

// oneValue creates the n-th Thing with one field.
func oneValue(s *do.Schema, n int, field string, value []byte) database.Op {
	c := s.Class("Thing")
	return database.Op{
		Kind: database.OpCreate, ID: do.NewID(do.Partition(n%3), 0, uint64(n)), Class: c,
		Fields: fields.MapOf(fields.Pair{Number: c.FieldByName(field).Number, Value: value}),
	}
}

// whileOpen opens a database for f alone, because Copy refuses one that is open.
func whileOpen(t *testing.T, address string, f func(b *Backend)) {
	t.Helper()
	b, err := Open(t.Context(), address)
	require.NoError(t, err)
	defer func() { require.NoError(t, b.Close()) }()
	f(b)
}

func TestCopyKeepsTheWorldThereAndBack(t *testing.T) {
	t.Parallel()
	members := []string{"Name db,unique,nocase string", "Float db,index float64"}
	for i, c := range copiedValues {
		members = append(members, fmt.Sprintf("F%d db %s", i, c[0]))
	}
	s := declared(t, "Thing", members...)
	rows := []database.Op{
		oneValue(s, 1, "Name", fields.AppendString(nil, "Flippy")),
		oneValue(s, 2, "Float", fields.AppendFloat64(nil, math.NaN())),
		oneValue(s, 3, "Float", fields.AppendFloat64(nil, math.Inf(-1))),
	}
	for i, c := range copiedValues {
		for _, text := range c[1:] {
			f := s.Class("Thing").FieldByName(fmt.Sprint("F", i))
			value, err := f.Type.ParseText(text)
			require.NoError(t, err, text)
			rows = append(rows, oneValue(s, len(rows)+1, f.Name, value))
		}
	}
	tx := do.NewID(1, 5, 5)
	var gets []database.Op
	for _, row := range rows {
		gets = append(gets, database.Op{Kind: database.OpGet, ID: row.ID, All: true})
	}
	from := newSQLite(t)
	var opening database.Opening
	var want []database.Result
	whileOpen(t, from, func(b *Backend) {
		var err error
		opening, err = database.Begin(t.Context(), b, database.Cluster{ID: do.NewID(0, 1, 1), Partitions: 4, Created: time.Now()})
		require.NoError(t, err)
		for version, schema := range []*do.Schema{declared(t, "Thing", members[0]), s} { // the first goes into the history
			_, err = b.SetSchema(t.Context(), uint64(version), schema)
			require.NoError(t, err)
		}
		done(t, b, s, rows...)
		require.NoError(t, b.MakeAdminTables(t.Context()))
		done(t, b, s, database.Op{Kind: database.OpTransact, ID: tx, Parts: []database.Op{{Kind: database.OpSet, ID: rows[0].ID, Fields: rows[0].Fields}}})
		want = done(t, b, s, append(gets, database.Op{Kind: database.OpOutcome, ID: tx})...)
	})
	raw(t, from, // a locale would sort the names otherwise than SQLite does
		`INSERT INTO otpd_operator VALUES ('ann', 'viewer', 'h', 't'), ('Bob', 'developer', 'h', 't'), ('_cy', 'viewer', 'h', 't')`,
		`INSERT INTO otpd_audit VALUES ('1', 't', 'Bob', 'a', 'set', 'x', '1', '2', 'ok', '')`)
	for i, to := range []string{newPostgres(t), newPostgres(t), newSQLite(t), newSQLite(t)} {
		copied, err := Copy(t.Context(), from, to, nil)
		require.NoError(t, err)
		require.Empty(t, copied.Omitted)
		require.Subset(t, copied.Tables, []CopiedTable{{"Thing", int64(len(rows))}, {historyName, 1}, {"otpd_outcome", 1}, {"otpd_operator", 3}, {"otpd_audit", 1}})
		whileOpen(t, to, func(b *Backend) {
			got := done(t, b, s, append(gets, database.Op{Kind: database.OpOutcome, ID: tx})...)
			for i := range want {
				require.Equal(t, [2]any{want[i].Fields, want[i].Version}, [2]any{got[i].Fields, got[i].Version}, "row %d", i)
			}
			require.Equal(t, want[len(gets)], got[len(gets)], "the transaction's outcome")
			plan, err := b.Plan(t.Context(), s)
			require.NoError(t, err)
			require.Zero(t, plan, "it has all tables and indexes")
			twin, err := b.Do(t.Context(), s, []database.Op{oneValue(s, 999, "Name", fields.AppendString(nil, "FLIPPY"))})
			require.NoError(t, err)
			require.ErrorIs(t, twin[0].Err, database.ErrUnique)
			next, err := database.Begin(t.Context(), b, database.Cluster{ID: do.NewID(0, 2, 2)})
			require.NoError(t, err)
			require.Equal(t, opening.Cluster, next.Cluster)
			require.Equal(t, opening.Epoch+uint32(i)+1, next.Epoch)
			require.Equal(t, s.Text(), next.Schema.Text())
		})
		from = to
	}
}

// populated returns a world with n Things, all of which are in otpd_object.
func populated(t *testing.T, n int) string {
	t.Helper()
	address := newSQLite(t)
	whileOpen(t, address, func(b *Backend) {
		_, err := b.SetSchema(t.Context(), 0, declared(t, "Thing", "Name db,unique string", "Gold db int64", "Bag db []int32"))
		require.NoError(t, err)
	})
	raw(t, address, fmt.Sprintf(`WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < %d)
		INSERT INTO "Thing" SELECT printf('00010000-0000-8000-8000-%%012x', i), 1, '2026-01-01T00:00:00.000Z', '2026-01-01T00:00:00.000Z', 'n' || i, i, '[1,2,3]' FROM n`, n),
		`INSERT INTO otpd_object SELECT otpd_id, 'Thing' FROM "Thing"`)
	return address
}

func TestFailedCopyLeavesNothingAndCanBeRepeated(t *testing.T) {
	t.Parallel()
	both(t, func(t *testing.T, to string) {
		from := populated(t, 1500)
		for _, comparing := range []bool{false, true} {
			ctx, interrupt := context.WithCancel(t.Context())
			_, err := Copy(ctx, from, to, func(p CopyProgress) {
				if p.Comparing == comparing {
					interrupt()
				}
			})
			require.ErrorIs(t, err, context.Canceled)
		}
		for write, want := range map[string]string{
			`UPDATE "Thing" SET "Bag" = '[1,2,4]' WHERE "Gold" = 255`:                        "column Bag of the row 00010000-0000-8000-8000-0000000000ff",
			`DELETE FROM otpd_object WHERE otpd_id = (SELECT max(otpd_id) FROM otpd_object)`: "it has more rows",
			`INSERT INTO otpd_partition VALUES (7, 7)`:                                       "it has fewer rows",
		} {
			_, err := Copy(t.Context(), from, to, func(p CopyProgress) {
				if !p.Comparing && p.Done == progressEvery {
					raw(t, from, write)
				}
			})
			require.ErrorIs(t, err, ErrDiffers)
			require.ErrorContains(t, err, want)
		}
		_, err := Copy(t.Context(), from, to, nil)
		require.NoError(t, err, "so the target had no tables")
		_, err = Copy(t.Context(), from, to, nil)
		require.ErrorIs(t, err, ErrNotEmpty)
	})
}

func TestCopyOfAClusterHasNoneOfItsDaemons(t *testing.T) {
	t.Parallel()
	from, to := newPostgres(t), newPostgres(t)
	var ds *Daemons
	whileOpen(t, from, func(b *Backend) {
		_, err := Copy(t.Context(), from, to, nil)
		require.ErrorIs(t, err, ErrInUse, "a single daemon is only connected")
		_, err = b.Authority(t.Context(), func() (string, error) { return "sealed", nil })
		require.NoError(t, err)
		ds = entered(t, b, 1, 1)
		epoch, _ := claimShard(t, ds, 0)
		require.NoError(t, ds.SaveShard(t.Context(), []do.Partition{0}, ShardRow{Epoch: epoch}, []byte("memory")))
	})
	raw(t, from, "UPDATE otpd_daemon SET seen = now() + interval '1 hour'")
	_, err := Copy(t.Context(), from, to, nil)
	require.ErrorIs(t, err, ErrInUse)

	raw(t, from, "UPDATE otpd_daemon SET seen = now() - interval '1 hour'")
	copied, err := Copy(t.Context(), from, to, nil)
	require.NoError(t, err)
	require.Equal(t, []string{"the objects that the cluster had in memory when it stopped"}, copied.Omitted)
	for _, table := range []string{"otpd_daemon", "otpd_authority", "otpd_shard", "otpd_saved"} {
		query := "SELECT count(*) FROM " + table
		require.Equal(t, [2]int{1, 0}, [2]int{count(t, from, query), count(t, to, query)}, table)
	}
}

func TestCopyConvertsAnOlderFormatAndRefusesNewerTables(t *testing.T) {
	t.Parallel()
	from, to := newSQLite(t), newSQLite(t)
	olderFormat(t, from, 3)
	_, err := Copy(t.Context(), from, to, nil)
	require.NoError(t, err)
	require.Equal(t, [2]int{3, format}, [2]int{formatOf(t, from), formatOf(t, to)})

	raw(t, from, "CREATE TABLE otpd_future (one integer)")
	_, err = Copy(t.Context(), from, newSQLite(t), nil)
	require.ErrorContains(t, err, "this release does not know the table otpd_future")
}

// Whoever adds a table has to say whether it belongs to the world.
func TestCopyKnowsAllOwnTables(t *testing.T) {
	files, err := filepath.Glob("*.go")
	require.NoError(t, err)
	found := 0
	for _, file := range slices.DeleteFunc(files, func(name string) bool { return strings.HasSuffix(name, "_test.go") }) {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		for _, m := range regexp.MustCompile(`(?:CREATE TABLE (?:IF NOT EXISTS )?|Name += ")(otpd_\w+)`).FindAllStringSubmatch(string(text), -1) {
			_, copied := worldTables[m[1]]
			require.NotEqual(t, copied, slices.Contains(serverTables, m[1]), "%s: add %s to worldTables or serverTables", file, m[1])
			found++
		}
	}
	require.Equal(t, len(worldTables)+len(serverTables), found)
}

// inOwnProcess runs the test in a new process, beside the other tests and within their time limit. It reports whether this is that process.
func inOwnProcess(t *testing.T) bool {
	if os.Getenv("OTPD_TEST_ALONE") == t.Name() {
		return true
	}
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.v", "-test.run=^"+t.Name()+"$")
	if deadline, ok := t.Deadline(); ok {
		cmd.Args = append(cmd.Args, "-test.timeout="+time.Until(deadline).String())
	}
	var out strings.Builder
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), "OTPD_TEST_ALONE="+t.Name()), &out, &out
	require.NoError(t, cmd.Start())
	t.Parallel()
	err := cmd.Wait()
	t.Log(out.String())
	require.NoError(t, err)
	require.Contains(t, out.String(), "--- PASS: "+t.Name())
	return false
}

// Each direction runs in its own process, so that no other test adds to the measured heap.
func TestCopyOfAMillionObjectsToPostgresNeedsLittleMemory(t *testing.T) {
	tier.Long(t)
	if inOwnProcess(t) {
		copyAMillion(t, populated(t, million), newPostgres(t))
	}
}

func TestCopyOfAMillionObjectsToSQLiteNeedsLittleMemory(t *testing.T) {
	tier.Long(t)
	if !inOwnProcess(t) {
		return
	}
	from := newPostgres(t)
	_, err := Copy(t.Context(), populated(t, 1), from, nil)
	require.NoError(t, err)
	raw(t, from, fmt.Sprintf(`INSERT INTO "Thing" SELECT ('00010000-0000-8000-8000-' || lpad(to_hex(i), 12, '0'))::uuid, 1,
		'2026-01-01T00:00:00Z', '2026-01-01T00:00:00Z', 'n' || i, i, "Bag" FROM "Thing", generate_series(2, %d) i`, million),
		`INSERT INTO otpd_object SELECT otpd_id, 'Thing' FROM "Thing" WHERE "Gold" > 1`)
	copyAMillion(t, from, newSQLite(t))
}

const million = 1_000_000

// copyAMillion copies a million Things, which are two million rows, and watches the live heap.
func copyAMillion(t *testing.T, from, to string) {
	began, most := time.Now(), uint64(0)
	copied, err := Copy(t.Context(), from, to, func(p CopyProgress) {
		if p.Done%(50*progressEvery) == 0 {
			var m runtime.MemStats
			runtime.GC()
			runtime.ReadMemStats(&m)
			most = max(most, m.HeapAlloc)
		}
	})
	require.NoError(t, err)
	require.Contains(t, copied.Tables, CopiedTable{"Thing", million})
	require.Contains(t, copied.Tables, CopiedTable{"otpd_object", million})
	t.Logf("%v, live heap %d MiB", time.Since(began).Round(time.Second), most>>20)
	require.Less(t, most, uint64(64<<20))
}
