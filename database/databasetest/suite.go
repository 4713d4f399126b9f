package databasetest

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/internal/class/evolve"
)

// New returns the address of a new, empty database, which is removed when the test ends.
type New func(t *testing.T) string

// Open opens a database by an address that New has returned.
type Open func(ctx context.Context, address string) (database.Backend, error)

// Run runs the suite.
func Run(t *testing.T, newAddress New, open Open) {
	s := &suite{newAddress, open}
	for name, test := range map[string]func(*suite, *testing.T){
		"Rule140OnlyDBFieldsAreStored":             (*suite).onlyDBFields,
		"Rule141UnknownClassAndFieldAreRefused":    (*suite).unknownClassAndField,
		"Rule142AbsentIsDifferentFromZero":         (*suite).absent,
		"Rule145UnsetMakesAbsent":                  (*suite).unset,
		"Rule146IfEquals":                          (*suite).ifEquals,
		"Rule147IfEmpty":                           (*suite).ifEmpty,
		"Rule149ConditionsSerialise":               (*suite).conditionsSerialise,
		"Rule149BatchesInOppositeOrder":            (*suite).oppositeOrder,
		"Rule151IDIsTakenOnce":                     (*suite).taken,
		"Rule71ValuesThatDoNotFitAreRefused":       (*suite).misfits,
		"Rule139OldEpochIsRefused":                 (*suite).epochs,
		"Rule139RaiseEpochWaitsForBatches":         (*suite).raceOfEpochs,
		"EveryTypeComesBack":                       (*suite).everyType,
		"RandomValuesComeBack":                     (*suite).randomValues,
		"ExpectedVersion":                          (*suite).expectedVersion,
		"ManySetsAtOnceAreEachTheirOwn":            (*suite).manySets,
		"OneFailureLeavesTheOthers":                (*suite).oneFailure,
		"UniqueFieldIsNamed":                       (*suite).uniqueField,
		"FindByIndexedField":                       (*suite).find,
		"FindByEveryIndexableType":                 (*suite).findTypes,
		"ListPages":                                (*suite).listPages,
		"PagesInTheOrderOfEveryType":               (*suite).orders,
		"PagesHoldWhileRowsChange":                 (*suite).pagesHold,
		"QueriesAgreeWithSorting":                  (*suite).queries,
		"RangesOfEveryType":                        (*suite).ranges,
		"WrongQueriesAreRefused":                   (*suite).wrongQueries,
		"NoCaseNamesAreUnique":                     (*suite).noCase,
		"NoCaseMigrationListsDuplicates":           (*suite).noCaseMigration,
		"TextsAreInTheOrderOfTheirBytes":           (*suite).texts,
		"OrderByTwoFieldsAgreesWithSorting":        (*suite).twoFields,
		"OldRowsHaveTheValueOfANewField":           (*suite).newField,
		"OldRowsHaveTheZeroOfEveryType":            (*suite).newFieldTypes,
		"LookalikeNamesAreOne":                     (*suite).lookalikes,
		"TransactionCreatesAndDeletesRows":         (*suite).rowsInTransaction,
		"DeleteByABaseClass":                       (*suite).deleteByBaseClass,
		"ClassIsKnownFromTheRow":                   (*suite).classFromRow,
		"HeirHasItsOwnTable":                       (*suite).heirs,
		"HostileNamesAndValues":                    (*suite).hostile,
		"SecondOpenSeesTheFirst":                   (*suite).reopen,
		"ClusterRecordIsFixedOnce":                 (*suite).cluster,
		"SchemaRecordIsComparedAndSet":             (*suite).schemaRecord,
		"AdditiveChangesAreMade":                   (*suite).additive,
		"DestructiveChangesAreRefused":             (*suite).destructive,
		"NamesThatOneDatabaseCannotKeepAreRefused": (*suite).badNames,
		"NamesThatRunTogetherAreTwo":               (*suite).joinedNames,
		"UnmigratedClassFailsItsOperationOnly":     (*suite).unmigrated,
		"ClosedContextIsUnavailable":               (*suite).cancelled,
		"TransactionIsAllOrNothing":                (*suite).allOrNothing,
		"TransactionIsDoneOnce":                    (*suite).doneOnce,
		"TransactionOutcomeIsFinal":                (*suite).finalOutcome,
		"TransactionsKeepTheSum":                   (*suite).keepTheSum,
		"MalformedTransactionIsRefused":            (*suite).badTransactions,
		"TransactionsAreNumbered":                  (*suite).numbers,
		"GroupIsWrittenWhole":                      (*suite).groupWhole,
		"GroupsShareABatch":                        (*suite).groupsShare,
		"GroupLeavesOutWhatIsNeverTaken":           (*suite).groupLeavesOut,
		"GroupsStayWholeSideBySide":                (*suite).groupsSideBySide,
	} {
		t.Run(name, func(t *testing.T) { test(s, t) })
	}
}

type suite struct {
	newAddress New
	open       Open
}

// limit is the time limit of all calls to one open database together.
const limit = 30 * time.Second

// db is an open database with a schema applied, and a test around it.
type db struct {
	t      *testing.T
	ctx    context.Context
	schema *do.Schema
	database.Backend
}

func (s *suite) openEmpty(t *testing.T) *db {
	t.Helper()
	return s.openAt(t, s.newAddress(t))
}

func (s *suite) openAt(t *testing.T, address string) *db {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	b, err := s.open(ctx, address)
	require.NoError(t, err)
	t.Cleanup(func() {
		require.NoError(t, b.Close())
		cancel()
	})
	return &db{t: t, ctx: ctx, Backend: b}
}

// openWith opens a new database with a schema of the classes.
func (s *suite) openWith(t *testing.T, classes ...decl.Class) *db {
	t.Helper()
	d := s.openEmpty(t)
	d.apply(schemaOf(t, classes...))
	return d
}

// apply applies a schema to the database.
func (d *db) apply(s *do.Schema) {
	d.t.Helper()
	record, err := d.Schema(d.ctx)
	require.NoError(d.t, err)
	version, err := d.SetSchema(d.ctx, record.Version, s)
	require.NoError(d.t, err)
	require.Equal(d.t, record.Version+1, version)
	d.schema = s
}

// do runs a batch whose operations may fail.
func (d *db) do(ops ...database.Op) []database.Result {
	d.t.Helper()
	results, err := d.Do(d.ctx, d.schema, ops)
	require.NoError(d.t, err)
	require.Len(d.t, results, len(ops))
	return results
}

// must runs one operation that must succeed.
func (d *db) must(op database.Op) database.Result {
	d.t.Helper()
	r := d.do(op)[0]
	require.NoError(d.t, r.Err)
	return r
}

// fails runs one operation that must fail with an error.
func (d *db) fails(want error, op database.Op) database.Result {
	d.t.Helper()
	r := d.do(op)[0]
	require.ErrorIs(d.t, r.Err, want)
	return r
}

// all returns every stored field of an object.
func (d *db) all(id do.ID) fields.Map {
	d.t.Helper()
	return d.must(database.Op{Kind: database.OpGet, ID: id, All: true}).Fields
}

func (d *db) class(name string) *do.Class {
	d.t.Helper()
	c := d.schema.Class(name)
	require.NotNil(d.t, c, name)
	return c
}

// create returns the create of an object with fields: name, text, name, text.
func (d *db) create(id do.ID, class string, values ...string) database.Op {
	d.t.Helper()
	return database.Op{Kind: database.OpCreate, ID: id, Class: d.class(class), Fields: d.values(class, values...)}
}

// values encodes fields of a class.
func (d *db) values(class string, values ...string) fields.Map {
	d.t.Helper()
	var pairs []fields.Pair
	for i := 0; i < len(values); i += 2 {
		f := d.class(class).FieldByName(values[i])
		require.NotNil(d.t, f, values[i])
		pairs = append(pairs, fields.Pair{Number: f.Number, Value: text(d.t, f.Type, values[i+1])})
	}
	return fields.MapOf(pairs...)
}

// number is the number of a field.
func (d *db) number(class, field string) fields.Number {
	d.t.Helper()
	f := d.class(class).FieldByName(field)
	require.NotNil(d.t, f, field)
	return f.Number
}

// text encodes the text of a value.
func text(t *testing.T, typ *fields.Type, s string) []byte {
	t.Helper()
	encoded, err := typ.ParseText(s)
	require.NoError(t, err, "%s as %s", s, typ)
	return encoded
}

// id is the n-th DoID of partition 1.
func id(n uint64) do.ID { return do.NewID(1, 1_700_000_000_000, n) }

// field declares a state field.
func field(t *testing.T, name, typ, keywords string) decl.Field {
	t.Helper()
	ty, err := fields.ParseType(typ)
	require.NoError(t, err, typ)
	k, err := fields.ParseKeyword(keywords)
	require.NoError(t, err, keywords)
	return decl.Field{Name: name, Kind: do.FieldState, Keywords: k, Type: ty}
}

func schemaOf(t *testing.T, classes ...decl.Class) *do.Schema {
	t.Helper()
	s, err := evolve.NewSchema(classes, nil)
	require.NoError(t, err)
	return s
}

// avatar is the class of most tests.
func avatar(t *testing.T) decl.Class {
	return decl.Class{Name: "Avatar", Fields: []decl.Field{
		field(t, "Name", "string(max 24)", "required db unique"),
		field(t, "HP", "int16(0..100)", "required db broadcast"),
		field(t, "Gold", "int64", "db"),
		field(t, "Team", "string", "db index"),
		field(t, "Pos", "{X float32, Y float32}", "ram broadcast"),
	}}
}

// numbers checks the optional interface database.Numberer.
func (s *suite) numbers(t *testing.T) {
	d := s.openWith(t, avatar(t))
	n, ok := d.Backend.(database.Numberer)
	if !ok {
		return
	}
	run := func(expect, next uint64, all bool, ops ...database.Op) error {
		_, err := d.Do(d.ctx, d.schema, append(ops, database.Op{Kind: database.OpNumber, Expect: expect, Next: next, All: all}))
		return err
	}
	require.NoError(t, run(0, 5, false, d.create(id(1), "Avatar", "Gold", "1"), d.setOf(9, "Gold", "1")))
	require.ErrorIs(t, run(5, 6, true, d.setOf(1, "Gold", "2"), d.setOf(9, "Gold", "2")), database.ErrNotFound)
	if n.CanGoBack() {
		for _, wrong := range [][2]uint64{{0, 5}, {0, 7}, {4, 7}, {6, 7}, {6, 0}, {0, 0}} {
			var other *database.NumberError
			require.ErrorAs(t, run(wrong[0], wrong[1], false, database.Op{Kind: database.OpGet, ID: id(1)}), &other, "%v", wrong)
			require.EqualValues(t, 5, other.Found)
		}
		require.Error(t, run(4, 7, false, d.setOf(1, "Gold", "3")))
	}
	require.NoError(t, run(5, 0, false))
	require.Equal(t, d.values("Avatar", "Gold", "1"), d.all(id(1)))
}
