package compat

import (
	"database/sql"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	_ "github.com/jackc/pgx/v5/stdlib"
	"github.com/stretchr/testify/require"
	_ "modernc.org/sqlite"
)

// addressOf returns the address of the database that a daemon uses, given its flags.
func addressOf(data string, args []string) string {
	for _, arg := range args {
		if address, ok := strings.CutPrefix(arg, "--db="); ok {
			return address
		}
	}
	return "sqlite:" + filepath.Join(data, "otpd.db")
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

// Today's programs are refused in many ways on a stored world, which stays as it is. The last release then goes on
// with all of its own world, and today's programs with an older one.
func TestRefusalsLeaveTheWorldAsItIs(t *testing.T) {
	streetScene.eachOf(t, "0.2.0", []setup{onSQLite, onPostgres}, refusalsLeaveTheWorld)
}

func refusalsLeaveTheWorld(u *upgrade) {
	t, now, data, args := u.t, u.now, u.data, u.args
	address := addressOf(data, args)
	stored, saved := contents(t, address), u.file("world")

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
		require.Equal(t, saved, u.file("world"), c.command)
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

	next := u.nextAfterRefusal()
	u.start(next, "--migrate=manual")
	u.startStreet(next)
	u.requireSavedObjects()
	require.Contains(t, u.play(u.old, "flippy"), "paid 3 has 13\n")
	u.close()
}

// nextAfterRefusal returns the side that goes on with a stored world: its own release, if that is the last.
func (u *upgrade) nextAfterRefusal() side {
	if u.version == lastVersion() {
		return u.old
	}
	return u.now
}

// The next release of a game with places fails in Start. The one before goes on, with its sleeping zone.
func TestFailedStartLeavesThePlacesAsTheyAre(t *testing.T) {
	placesScene.eachOf(t, placesScene.since, []setup{onSQLite, onPostgres}, func(u *upgrade) {
		const schema = "SELECT version, text FROM otpd_schema"
		stored := u.query(schema)

		for _, adds := range []string{"memory", "table", "keyword"} {
			flags := []string{"-next=" + adds, "-broken", "--migrate=auto"}
			said := refusal(u.t, must(u.t, withKeyword).program("places"), flags, onLoopback(u.data), u.args)
			require.Contains(u.t, said, "the shop's key is missing")
		}

		require.Equal(u.t, stored, u.query(schema))
		u.placesGoOn(u.nextAfterRefusal())
	})
}
