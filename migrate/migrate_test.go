package migrate_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/evolve"
	"github.com/otpd/otpd/internal/stored/migration"
	"github.com/otpd/otpd/migrate"
)

type Item struct {
	ID    uint16
	Count int32 `do:"max=99,was=N"`
}

type Hero struct {
	do.Object
	First  string `do:"required,db,max=8"`
	Last   string `do:"required,db"`
	Coins  int64  `do:"required,db,max=1000,was=Gold"`
	Bag    []Item `do:"required,db"`
	Rating int32  `do:"required,db,default=1000"`
}

type Mage struct {
	Hero
	Mana int8 `do:"required,db"`
}

const before = `dclass Hero { string Name required db; int32 Gold required db; blob Bag required db; //! type="[]{ID uint16, N int32}"
}; dclass Mage : Hero { int8 Mana required db; };`

var ann = do.NewID(1, 1, 1)

func game(steps ...migrate.Step) (*do.Registry, error) {
	r := do.NewRegistry()
	return r, errors.Join(r.Class(Hero{}), r.Class(Mage{}), migrate.Register(r, steps...))
}

// convert takes a row of a database that is at a step through the steps of a game, and returns its new values as text.
func convert(t *testing.T, class string, done int, steps ...migrate.Step) (string, error) {
	t.Helper()
	old, err := do.ParseSchema([]byte(before))
	require.NoError(t, err)
	old = evolve.WithStep(old, done)
	r, err := game(steps...)
	require.NoError(t, err)
	change, err := migration.New(old, r.Schema(), migration.Options{Steps: migration.StepsOf(r)})
	if err != nil {
		return "", err
	}
	require.Equal(t, max(done, r.Schema().Step()), change.To.Step())
	k := change.Class(old.Class(class))
	stored := make([][]byte, len(k.Sources))
	for i, s := range k.Sources {
		if text := map[string]string{"Name": `"Ann Lee"`, "Gold": "5000", "Bag": "[{ID:7 N:250}]"}[s.Name]; text != "" {
			stored[i], err = s.Type.ParseText(text)
			require.NoError(t, err)
		}
	}
	values, _, err := k.Row(ann, 1, stored, new(string))
	if err != nil {
		return "", err
	}
	var words []string
	for i, target := range k.Targets {
		if f := target.Field; values[i] != nil {
			words = append(words, f.Name+":"+f.Type.Text(values[i]))
		}
	}
	return strings.Join(words, " "), nil
}

func step(number int, run func(*migrate.Row) error) migrate.Step {
	return migrate.Step{Number: number, Class: "Hero", Run: run}
}

func splitName(row *migrate.Row) error {
	var name string
	if err := row.Get("Name", &name); err != nil {
		return err
	}
	first, last, _ := strings.Cut(name, " ")
	return errors.Join(row.Set("First", first), row.Set("Last", last))
}

// clamp reads with the names and types of the new release what is beyond their limits.
func clamp(row *migrate.Row) error {
	var coins int64
	var bag []Item
	if err := errors.Join(row.Get("Coins", &coins), row.Get("Bag", &bag)); err != nil {
		return err
	}
	for i := range bag {
		bag[i].Count = min(bag[i].Count, 99)
	}
	return errors.Join(row.Set("Coins", min(coins, 1000)), row.Set("Bag", bag))
}

func TestStepsRunInTurnForSubclassesToo(t *testing.T) {
	tax := func(row *migrate.Row) error { // written when the field had its old name
		var gold int
		return errors.Join(row.Get("Gold", &gold), row.Set("Gold", gold/10))
	}
	rate := migrate.Step{Number: 4, Class: "Mage", Run: func(row *migrate.Row) error {
		var rating int32 // the old release does not have it
		require.False(t, row.Has("Rating"))
		require.True(t, row.Has("First"))
		require.Equal(t, "Mage", row.Class())
		require.Equal(t, ann, row.ID())
		row.Delete("Last")
		return errors.Join(row.Get("Rating", &rating), row.Set("Rating", rating+1), row.Set("Mana", 3))
	}}
	steps := []migrate.Step{step(1, splitName), step(2, tax), step(3, clamp), rate, {Number: 5}}
	for _, c := range []struct {
		class string
		done  int
		want  string
	}{
		{"Hero", 0, `First:"Ann" Last:"Lee" Coins:500 Bag:[{ID:7 Count:99}]`},
		{"Mage", 0, `First:"Ann" Coins:500 Bag:[{ID:7 Count:99}] Rating:1001 Mana:3`},
		{"Hero", 2, `Coins:1000 Bag:[{ID:7 Count:99}]`},
		{"Hero", 5, `Coins:0 Bag:[{ID:7 Count:0}]`},
		{"Hero", 9, `Coins:0 Bag:[{ID:7 Count:0}]`},
	} {
		got, err := convert(t, c.class, c.done, steps...)
		require.NoError(t, err)
		require.Equal(t, c.want, got, "%s after step %d", c.class, c.done)
	}
}

func TestAStepPassesAValueToALaterOne(t *testing.T) {
	got, err := convert(t, "Hero", 0, step(1, clamp),
		step(2, func(row *migrate.Row) error { return row.Set("Title", "Sir") }),
		step(3, func(row *migrate.Row) error {
			var title string
			return errors.Join(row.Get("Title", &title), row.Set("First", title))
		}))
	require.NoError(t, err)
	require.Contains(t, got, `First:"Sir"`)
}

func TestMistakesNameStepClassAndObject(t *testing.T) {
	for want, run := range map[string]func(*migrate.Row) error{
		"no luck":                      func(*migrate.Row) error { return errors.New("no luck") },
		"migrate_test.go":              func(row *migrate.Row) error { panic("in a step") },
		"get Nmae: neither":            func(row *migrate.Row) error { return row.Get("Nmae", new(string)) },
		"get : neither":                func(row *migrate.Row) error { return row.Get("", new(string)) },
		"get Name: pass a pointer":     func(row *migrate.Row) error { return row.Get("Name", "") },
		"is no int8":                   func(row *migrate.Row) error { return row.Get("Gold", new(int8)) },
		"is removed":                   func(row *migrate.Row) error { return row.Get("Bag", new([]struct{ ID uint16 })) },
		"has set Frist, but":           func(row *migrate.Row) error { return row.Set("Frist", "Ann") },
		"has set Name, but":            func(row *migrate.Row) error { return row.Set("Name", "Ann") },
		"has set Hero.First, which is": func(row *migrate.Row) error { return row.Set("First", "Annabelle Marie") },
		"set Last: nil":                func(row *migrate.Row) error { return row.Set("Last", nil) },
		"set Last: fields":             func(row *migrate.Row) error { _ = row.Set("Last", make(chan int)); return nil },
	} {
		_, err := convert(t, "Hero", 0, step(1, clamp), step(2, run))
		require.ErrorContains(t, err, want)
		require.ErrorContains(t, err, "Hero "+ann.String()+": step 2")
	}
}

func TestStepsThatWereLeftOutMustHaveRun(t *testing.T) {
	_, err := convert(t, "Hero", 1, step(4, clamp))
	require.ErrorContains(t, err, "steps 2 to 3 have not run yet, and the game begins with step 4")
	got, err := convert(t, "Hero", 3, step(4, clamp))
	require.NoError(t, err)
	require.Contains(t, got, "Coins:1000")
}

func TestRegisterRefuses(t *testing.T) {
	for want, steps := range map[string][]migrate.Step{
		"count them from 1":        {step(0, clamp)},
		"step 3 follows step 1":    {step(1, clamp), step(3, clamp)},
		"step 1 follows step 1":    {step(1, clamp), step(1, clamp)},
		"both Class and Run":       {step(1, nil)},
		`there is no class "Hreo"`: {{Number: 1, Class: "Hreo", Run: clamp}},
	} {
		r, err := game(steps...)
		require.ErrorIs(t, err, do.ErrSchema)
		require.ErrorContains(t, err, want)
		require.Zero(t, r.Schema().Step())
	}
	r, err := game(step(1, clamp))
	require.NoError(t, err)
	require.ErrorContains(t, migrate.Register(r, step(2, clamp)), "in one call")
}
