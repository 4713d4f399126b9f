package sqldb

import (
	"fmt"
	"regexp"
	"strings"
)

// steering is how a database is made to read a table in the way that a planner has chosen.
type steering interface {
	// pin returns the condition that a column of an index has one value. leads says that it is the index's first field.
	pin(key, value string, leads bool) string
	// indexedBy returns what follows the name of a table that is to be read by an index.
	indexedBy(index string) string
	// followingIndexes returns the statements that run s, which asks for the order of an index, along that index. s is
	// the one in the middle.
	followingIndexes(s statement) []statement
	// belowScan returns an expression for the lesser of a number of rows, and the length of a range that takes about as
	// long to read as the whole table. That is at least shortRange.
	belowScan(t *table, rows string) string
	// scanCondition returns a condition as it stands in a statement that may read the whole table.
	scanCondition(condition string) string
	// scanning is followingIndexes for such a statement.
	scanning(s statement) []statement
}

// unindexed returns an expression with the value of another, for which no database uses an index.
func unindexed(expression string) string { return fmt.Sprintf("coalesce(%s, %[1]s)", expression) }

// With "key = value", PostgreSQL would drop the key from the order, and might then walk another index through all rows
// with other values. An array keeps the order only for the first column.
func (postgresDialect) pin(key, value string, leads bool) string {
	if leads {
		return fmt.Sprintf("%s = ANY (ARRAY[%s])", key, value)
	}
	return fmt.Sprintf("%[1]s >= %[2]s AND %[1]s <= %[2]s", key, value)
}

func (postgresDialect) indexedBy(string) string { return "" }

// indexSettings leave PostgreSQL one plan for an order that an index has, so that it need not plan again for each
// value. A sort that cannot be avoided then looks expensive enough for the JIT compiler, which takes far longer.
var indexSettings = [][2]string{
	{"enable_seqscan", "off"},
	{"enable_bitmapscan", "off"},
	{"enable_sort", "off"},
	{"enable_incremental_sort", "off"},
	{"jit", "off"},
	{"plan_cache_mode", "force_generic_plan"},
}

var setIndexSettings, resetIndexSettings = settingStatements(indexSettings)

// settingStatements returns the statements that change some settings within a transaction, and that undo this.
func settingStatements(settings [][2]string) (set, reset statement) {
	var sets, resets []string
	for _, s := range settings {
		sets = append(sets, fmt.Sprintf("set_config('%s', '%s', true)", s[0], s[1]))
		resets = append(resets, fmt.Sprintf("set_config('%s', NULL, true)", s[0]))
	}
	return statement{sql: "SELECT " + strings.Join(sets, ", ")}, statement{sql: "SELECT " + strings.Join(resets, ", ")}
}

func (postgresDialect) followingIndexes(s statement) []statement {
	return []statement{setIndexSettings, s, resetIndexSettings}
}

// Until the table is vacuumed, each entry of a range costs a visit to a page of the table.
func (postgresDialect) belowScan(t *table, rows string) string {
	pages := fmt.Sprintf("pg_relation_size('%s') / 8192", quote(t.class.Name()))
	return fmt.Sprintf("least(%s, greatest(%d, %s))", rows, shortRange, pages)
}

// PostgreSQL may choose here: it has good ways to read long ranges, and none is much worse than a scan.
func (postgresDialect) scanCondition(condition string) string { return condition }

func (postgresDialect) scanning(s statement) []statement {
	return []statement{freshPlans, s, usualPlans}
}

func (sqliteDialect) pin(key, value string, _ bool) string { return key + " = " + value }

// If somebody has run ANALYZE, SQLite might otherwise prefer another index, and sort.
func (sqliteDialect) indexedBy(index string) string { return " INDEXED BY " + quote(index) }

var indexedByClause = regexp.MustCompile(` INDEXED BY "[^"]*"`)

// withoutMissingIndex returns a statement without the names of indexes, if SQLite has refused it because one of them
// does not exist. That of a large table is built only after the schema has changed: see Complete.
func withoutMissingIndex(s statement, refusal error) (_ statement, ok bool) {
	if refusal == nil || !strings.Contains(refusal.Error(), "no such index") {
		return s, false
	}
	return statement{indexedByClause.ReplaceAllString(s.sql, ""), s.args}, true
}

func (sqliteDialect) followingIndexes(s statement) []statement { return []statement{s} }

// The last rowid is the number of rows, or more after deletions.
func (sqliteDialect) belowScan(t *table, rows string) string {
	size := fmt.Sprintf("(SELECT coalesce(max(_rowid_), 0) FROM %s)", quote(t.class.Name()))
	return fmt.Sprintf("min(%s, max(%d, %s / 8))", rows, shortRange, size)
}

func (sqliteDialect) scanCondition(condition string) string {
	return "CASE WHEN " + condition + " THEN 1 END"
}

func (sqliteDialect) scanning(s statement) []statement { return []statement{s} }
