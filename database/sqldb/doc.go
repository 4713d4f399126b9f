// Package sqldb, for otpd's own packages, stores objects in SQL databases: PostgreSQL by pgx, and SQLite, embedded, by modernc.org/sqlite. It is
// separate from package database so that the database role imports no driver.
//
// Each class with db fields has a table with the name of the class, and a column with the name of each db field, including
// inherited ones. So anybody who knows SQL can read, index and constrain it:
//
//	otpd_id       the DoID: uuid; in SQLite its text
//	otpd_version  the row version: 1 at creation, then higher with each write, in a cluster not always by one
//	otpd_created  when the row was made
//	otpd_updated  when it was last written
//	otpd_place    of a persistent class: the location, as PARENT/ZONE or none
//	otpd_parent   of a persistent class: true if persistent objects may be below it
//	"Name" ...    the fields; NULL = absent
//
// A nocase field has a second column, such as "otpd_nocase_Name", with database.Fold of its value. Rows are found and kept unique by that
// key. Another program that writes the field sets the key, too, or sets it to NULL: the next migration then writes it.
//
// The columns' types:
//
//	field                      PostgreSQL         SQLite
//	bool                       boolean            INTEGER (0, 1)
//	int8, uint8, int16         smallint           INTEGER
//	uint16, int32              integer            INTEGER
//	uint32, int64              bigint             INTEGER
//	uint64                     numeric(20)        none: an integer, above 2^63-1 text of 20 digits, which sorts after
//	float32                    real               REAL; NaN is the text NaN
//	float64, packed floats     double precision   REAL; packed floats in their own unit, not the scaled one
//	string                     text               TEXT
//	[]byte                     bytea              BLOB
//	time.Time                  timestamptz        TEXT, UTC, 2026-01-31T12:00:00.000001Z
//	time.Duration              bigint             INTEGER, nanoseconds
//	do.ID                      uuid               TEXT
//	arrays, slices of these    arrays of these    TEXT, JSON
//	all others                 jsonb              TEXT, JSON
//
// In JSON a struct is an object by member names, a map an object, []byte hex text, a do.ID its UUID text, a time RFC 3339 text, a
// duration nanoseconds, and a float without a number the text NaN, Infinity or -Infinity.
//
// Other tables: otpd_meta (format of the database, cluster record), otpd_schema (schema record), otpd_partition (epochs),
// otpd_object (the class of each id, the geometries of grids, the names of additions, unserved epochs, the runs of
// commits, the last hangs of roles, and the mark of production), otpd_schema_history (earlier schemas),
// otpd_aside (values that migrations have set aside), otpd_transaction (the numbers of the last
// transactions). A cluster also uses otpd_daemon (who is alive, who
// leads), otpd_shard (owners and standbys), otpd_saved (shards that nobody could take), otpd_cluster (number of shards, last failover) and
// otpd_authority (certificates).
//
// Queries do not depend on statistics. Their conditions become a filter (filter.go), each index that fits it is a route
// (route.go), and a planner finds the cheapest route by reading a little of each (planner.go). It knows only the
// indexes of the schema.
//
// A schema is applied by adding tables, columns and indexes. The column of a removed field stays.
package sqldb
