package sqldb

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/stored/migration"
)

// A step has turned a number into a list. Whoever has spent from the list since must not get the number back.
func TestARollbackDoesNotBringBackWhatWasSpent(t *testing.T) {
	const first, second = "dclass Hero { int32 Bag db; };", "dclass Hero { blob Bag db; //! type=\"[]int32\"\n};"
	story(t, first, []string{"Bag=2", "Bag=2", "Bag=2"}, func(t *testing.T, e *evolution) {
		s, err := do.ParseSchema([]byte(second))
		require.NoError(t, err)
		bag := s.Classes()[0].Fields()[0]
		list, err := bag.Type.ParseText("[2]")
		require.NoError(t, err)
		report := e.run(migration.Job{Schema: s, Options: migration.Options{Hook: &migration.Hook{
			Sees: func(_, _ *do.Class) bool { return true },
			Edit: func(r *migration.Row) error { r.Set("Bag", bag.Type, list); return nil },
		}}}).Report
		e.set(1, "Bag=[0]")
		e.sql(`UPDATE "Hero" SET "Bag" = NULL WHERE otpd_id = '` + nth(2).String() + `'`)
		e.release(first)
		for _, want := range [][]string{{"Hero.Bag: 1 value: restored"}, nil} {
			e.restores(migration.Restore{}, append(want, "Hero.Bag: 2 values: does not fit the field", "Hero.Bag: 2 values: changed since")...)
			e.has("Bag:2", "", "")
		}
		require.Contains(t, strings.Join(report.Lines(), "\n"), "replaced by a step: 3 values (the old ones are kept in case of a rollback")
	})
}

func TestAnotherDefaultLeavesOldObjectsAsTheyWere(t *testing.T) {
	story(t, "dclass Hero { int8 On db; };", []string{"On=1", "On=1"}, func(t *testing.T, e *evolution) {
		require.NoError(t, e.offer("dclass Hero { int8 On db; int32 Lives = 3 required db; int32 Luck required db; int32 Same = 4 required db; };"))
		e.set(1, "Lives=5")
		report := e.release("dclass Hero { int8 On db; int32 Lives = 9 required db; int64 Luck = 1 required db; int32 Same = 4 required db; };")
		e.has("Lives:3 Luck:0 On:1", "Lives:5 Luck:0 On:1")
		require.Contains(t, strings.Join(report.Lines(), "\n"), "  Lives\n    kept: 2 values\n    the old default is now stored for 1 object")
	})
}

func TestAForgottenWasCanFollowAChangeOfCase(t *testing.T) {
	story(t, "dclass Hero { int64 Userid db; };", []string{"Userid=42"}, func(t *testing.T, e *evolution) {
		e.release("dclass Hero { int64 UserID db; };")
		e.release(`dclass Hero { int64 UserID db /*3 was="Userid" */; };`)
		e.restores(migration.Restore{}, "Hero.Userid: 1 value: restored")
		e.has("UserID:42")
	})
}

func TestANameThatWasUsedAgainSurvivesTwoRollbacks(t *testing.T) {
	const (
		first   = "dclass Hero { int64 Gold db; };"
		renamed = `dclass Hero { int64 Coins db /*3 was="Gold" */; };`
		reused  = `dclass Hero { int64 Coins db /*3 was="Gold" */; int64 Gold db; };`
	)
	story(t, first, []string{"Gold=42"}, func(t *testing.T, e *evolution) {
		e.release(renamed)
		require.NoError(t, e.offer(reused))
		e.set(0, "Gold=3")
		for _, text := range []string{renamed, first, renamed, first, renamed} {
			e.release(text)
			e.run(migration.Job{Restore: &migration.Restore{Overwrite: true}})
		}
		require.NoError(t, e.offer(reused))
		e.restores(migration.Restore{}, "Hero.Gold: 1 value: restored")
		e.has("Coins:42 Gold:3")
	})
}
