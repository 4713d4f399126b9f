package compat

import (
	"database/sql"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	_ "github.com/jackc/pgx/v5/stdlib"
	"github.com/stretchr/testify/require"
	_ "modernc.org/sqlite"
)

// addressOf returns the address of the database that a daemon uses, given the arguments of onEachDatabase.
func addressOf(data string, args []string) string {
	if len(args) == 0 {
		return "sqlite:" + filepath.Join(data, "otpd.db")
	}
	return strings.TrimPrefix(args[0], "--db=")
}

// rowsOf returns the result of a query, each row as a text.
func rowsOf(t *testing.T, db *sql.DB, query string) (all []string) {
	t.Helper()
	rows, err := db.Query(query)
	require.NoError(t, err)
	defer func() { require.NoError(t, rows.Close()) }()

	columns, err := rows.Columns()
	require.NoError(t, err)
	for rows.Next() {
		values := make([]any, len(columns))
		for i := range values {
			values[i] = &values[i]
		}
		require.NoError(t, rows.Scan(values...))
		all = append(all, fmt.Sprint(values...))
	}
	require.NoError(t, rows.Err())

	slices.Sort(all)
	return all
}

// openDatabase connects to an address of addressOf.
func openDatabase(t *testing.T, address string) *sql.DB {
	t.Helper()
	driver := "pgx"
	if path, ok := strings.CutPrefix(address, "sqlite:"); ok {
		driver = "sqlite"
		address = path + "?_pragma=busy_timeout(60000)" // a daemon may be using it
	}

	db, err := sql.Open(driver, address)
	require.NoError(t, err)
	return db
}

// contents returns the rows of all tables of a database by their names, and its indexes by the name "indexes".
func contents(t *testing.T, address string) map[string][]string {
	t.Helper()
	tables := "SELECT tablename::text FROM pg_tables WHERE schemaname = current_schema()"
	indexes := "SELECT indexdef FROM pg_indexes WHERE schemaname = current_schema()"
	if strings.HasPrefix(address, "sqlite:") {
		tables = "SELECT name FROM sqlite_master WHERE type = 'table'"
		indexes = "SELECT name, sql FROM sqlite_master WHERE type = 'index'"
	}

	db := openDatabase(t, address)
	defer func() { require.NoError(t, db.Close()) }()

	all := map[string][]string{"indexes": rowsOf(t, db, indexes)}
	for _, table := range rowsOf(t, db, tables) {
		columns := "*"
		if table == "otpd_schema" { // without the time at which it was written
			columns = "version, text"
		}
		all[table] = rowsOf(t, db, fmt.Sprintf(`SELECT %s FROM "%s"`, columns, table))
	}
	return all
}

// Today's programs are refused in many ways on the world of a release. Afterwards the release goes on with all of it.
func TestRefusalsLeaveTheWorldToItsRelease(t *testing.T) {
	t.Parallel()
	eachSinceSecond(t, func(t *testing.T, r *release) {
		onEachDatabase(t, func(t *testing.T, args ...string) { refusalsLeaveTheWorld(t, r, args) })
	})
}

func refusalsLeaveTheWorld(t *testing.T, r *release, args []string) {
	old, now, data := must(t, r.built), must(t, checkout), t.TempDir()
	w := open(t, old, data, args)
	require.Contains(t, w.play(old, "flippy"), "paid 3 has 17\n")
	objects := w.settled(allObjects)
	w.daemon.end()

	address := addressOf(data, args)
	stored := contents(t, address)
	saved, err := os.ReadFile(filepath.Join(data, "world"))
	require.NoError(t, err)

	otpd, places := now.program("otpd"), now.program("places")
	daemon, db := slices.Concat(onLoopback(data), args), []string{"--db=" + address}
	const schema = "testdata/contradicts.dc"

	// These are refused before they have changed anything.
	for _, c := range []struct {
		program, command string
		where            []string
		says             string
	}{
		{places, "--migrate=manual", daemon, "run otpd migrate up"},
		{otpd, "run --migrate=auto --schema=" + schema, daemon, "step 1 has not run yet"},
		{otpd, "run --shards=30 --partitions=40", daemon, "the database was created with 16 partitions"},
		{otpd, "migrate up " + schema, db, "step 1 has not run yet"},
		{otpd, "migrate up --replace " + schema, db, "only the game's own program can run its steps"},
	} {
		require.Contains(t, refusal(t, c.program, strings.Fields(c.command), c.where), c.says)
		require.Equal(t, stored, contents(t, address), c.command)
		file, err := os.ReadFile(filepath.Join(data, "world"))
		require.NoError(t, err)
		require.Equal(t, saved, file, c.command)
	}

	// A daemon of a cluster would take the world file into the database.
	if len(args) > 0 {
		taken, err := net.Listen("tcp", "127.0.0.1:0")
		require.NoError(t, err)
		bus := fmt.Sprint("--bus=127.0.0.1:", taken.Addr().(*net.TCPAddr).Port-1) // a cluster needs the next port, too
		require.Contains(t, refusal(t, otpd, []string{"run"}, daemon, clusterOn(address), []string{bus}), "bus")
		require.NoError(t, taken.Close())
	}

	// This one has stored its schema and has had the objects in memory. Only new tables and a new epoch stay.
	require.Contains(t, refusal(t, places, []string{"-broken", "--migrate=auto"}, daemon), "the shop's key is missing")
	after := contents(t, address)
	for _, table := range []string{"otpd_meta", "otpd_schema", "Chest", "Avatar", "Account"} {
		require.NotEmpty(t, stored[table])
		require.Equal(t, stored[table], after[table], table)
	}

	w.serve(old, data, append(args, "--migrate=manual"))
	require.ElementsMatch(t, objects, w.settled(allObjects))
	require.Contains(t, w.play(old, "flippy"), "paid 3 has 13\n")
	require.Equal(t, 1, strings.Count(w.close(), "a new street\n"), "the street is in no database")
}

// The next release of a game with places fails in Start. The one before goes on, with its sleeping zone.
func TestFailedStartLeavesThePlacesToTheirRelease(t *testing.T) {
	t.Parallel()
	eachWithPlaces(t, func(t *testing.T, r *release) {
		onEachDatabase(t, func(t *testing.T, args ...string) {
			old, next, data := must(t, r.built), must(t, withKeyword), t.TempDir()
			w := &world{t: t}
			w.serveBy(data, old.program("places"), args...)
			before := w.survey(old)
			w.daemon.end()

			for _, adds := range []string{"memory", "table", "keyword"} {
				flags := []string{"-next=" + adds, "-broken", "--migrate=auto"}
				said := refusal(t, next.program("places"), flags, onLoopback(data), args)
				require.Contains(t, said, "the shop's key is missing")
			}

			w.serveBy(data, old.program("places"), append(args, "--migrate=manual")...)
			before.requireSame(t, w.survey(old))
			require.NotContains(t, w.daemon.end(), "a new land")
		})
	})
}
