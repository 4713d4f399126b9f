package database

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

func TestFitsSaysWhatToDo(t *testing.T) {
	const (
		hero = "dclass Hero { int32 Gold db; };"
		pet  = "dclass Pet { int32 Age db; };"
		bag  = "dclass Hero { blob Bag db; //! type=\"[%d]int8\"\n};"
	)
	has := func(texts ...string) *faulty { return &faulty{Memory: withSchemas(t, texts...)} }
	noPlan := &faulty{Memory: withSchemas(t, hero), plan: errors.New("no plan")}
	for name, c := range map[string]struct {
		b       Backend
		offered string
		manual  bool
		want    string // a part of the error; empty: it fits
	}{
		"the first schema":          {has(), hero, false, ""},
		"a new class":               {has(hero), pet, false, ""},
		"nothing new":               {noPlan, hero, true, ""},
		"tables that a person made": {has(pet, hero), pet, true, ""},

		"a table is missing": {has(hero), pet, true, `need 1 changes first: run otpd migrate up with this schema (CREATE TABLE "Pet", ...)`},
		"an old column":      {has(pet, hero), "dclass Pet { string Age db; };", false, `manual migration: ALTER TABLE "Pet" ALTER COLUMN "Age" TYPE string`},
		"another type":       {has(hero), "dclass Hero { string Gold db; };", false, "append another; or stop the daemon and run otpd migrate up --replace with the new schema"},
		"a longer array":     {has(fmt.Sprintf(bag, 2)), fmt.Sprintf(bag, 3), false, "migrate up --grow with the new schema, which keeps all values"},
		"a rename": {
			has(hero), `dclass Hero { int32 Coins db /*3 was="Gold" */; };`, false,
			"field Gold is renamed to Coins. Stop the daemon and run otpd migrate up --replace with the new schema, which carries the values over",
		},
		"a step": {
			has(hero), hero + " /*3 step 1; */", false,
			"step 1 has not run yet. Stop the daemon and run the game's own program",
		},
		"a name that has moved": {has("dclass Hero { //! gone;\n int32 Gold db; };"), hero, false, "another field has taken its name"},

		"no plan":   {noPlan, pet, false, "no plan"},
		"no record": {&faulty{Memory: NewMemory(), schema: ErrNewer}, hero, false, "database has a newer format"},
		"no text":   {&faulty{Memory: NewMemory(), text: "garbage"}, hero, false, "schema record 3: the schema record cannot be read"},
	} {
		if err := Fits(t.Context(), c.b, parsed(t, c.offered), c.manual); c.want == "" {
			require.NoError(t, err, name)
		} else {
			require.ErrorContains(t, err, c.want, name)
		}
	}
	require.Nil(t, Grown(parsed(t, hero), parsed(t, pet)), "no type is longer")
}

func TestOnlyNamesOfTablesMustDifferByMoreThanCase(t *testing.T) {
	require.NoError(t, CheckNames(parsed(t, "dclass Cat { int8 Age db; }; dclass CAT { int8 Age ram; }; dclass sqlite_cat { int8 Age ram; };")))
}

func TestDuplicateSpellingsAreListedUpToTen(t *testing.T) {
	f := parsed(t, "dclass A { string Name db unique nocase nolookalike; };").Class("A").FieldByName("Name")
	var all []Spelling
	for n := range uint64(13) {
		all = append(all, Spelling{do.WellKnown(n + 1), "Fay"})
	}
	lines := strings.Split(CheckSpellings(f, all).Error(), "\n\t")
	require.Contains(t, lines[0], "regardless of case and look-alike characters, because 12 of its 13 values are duplicates")
	require.Equal(t, []string{`"Fay" (#1) and "Fay" (#11)`, "and 2 more"}, lines[10:])
}

// Step returns these errors for the log: there is nobody to answer.
func TestStepReportsWhatItCannotUse(t *testing.T) {
	s, err := New(Config{Partitions: 1})
	require.NoError(t, err)
	var out wire.Outbox
	require.NoError(t, s.Step(wire.Message{Body: &wire.Tick{}}, &out))
	reading := s.Work()[0].Number
	for _, body := range []wire.Body{nil, &wire.Done{Context: 1}, &wire.DBSchemaIs{}, &wire.DBSchemaIs{Work: reading + 1}} {
		require.ErrorIs(t, s.Step(wire.Message{From: asker, Body: body}, &out), ErrUnexpected, "%v", body)
	}
	err = s.Step(wire.Message{Body: &wire.DBSchemaIs{Work: reading, Version: 2, Text: []byte("garbage")}}, &out)
	require.ErrorContains(t, err, "learn version 2: the schema record cannot be read")
	require.Empty(t, out.Messages)
}
