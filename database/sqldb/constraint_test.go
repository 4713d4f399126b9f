package sqldb

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/database"
)

// The error names the row, whenever the constraint is checked, so that the database role can leave its value out.
func TestAddedConstraintFailsItsGroupAlone(t *testing.T) {
	for name, added := range map[string]string{
		"unique":          `CREATE UNIQUE INDEX ON "Thing" ("A")`,
		"deferred unique": `ALTER TABLE "Thing" ADD UNIQUE ("A") DEFERRABLE INITIALLY DEFERRED`,
		"deferred foreign key": `CREATE TABLE known AS SELECT n FROM generate_series(0, 2000) n WHERE n <> 7; ALTER TABLE known ADD PRIMARY KEY (n);
			ALTER TABLE "Thing" ADD FOREIGN KEY ("A") REFERENCES known DEFERRABLE INITIALLY DEFERRED NOT VALID`,
	} {
		t.Run(name, func(t *testing.T) {
			address := newPostgres(t)
			p := newPurses(t, address, 100)
			require.Empty(t, p.write(1, 0, func(i int) int64 { return int64(100 + i) }))
			raw(t, address, `UPDATE "Thing" SET "A" = 7 WHERE "A" IS NULL OR "A" < 100`) // the row that is not among them
			raw(t, address, added)
			for size, group := range map[int]int{2: 38, 100: 0} {
				failed := p.write(size, 0, func(i int) int64 {
					if i == 77 {
						return 7
					}
					return int64(1000 + i)
				})
				require.Len(t, failed, 1)
				require.ErrorIs(t, failed[group], database.ErrValue)
				require.ErrorContains(t, failed[group], p.ids[77].String())
			}
			require.Equal(t, []uint64{3, 2, 2, 3}, []uint64{p.version(75), p.version(76), p.version(77), p.version(78)})
		})
	}
}

// Groups that swap their values need the constraint to stay deferred, also beside a group that fails.
func TestDeferredConstraintAllowsASwap(t *testing.T) {
	address := newPostgres(t)
	p := newPurses(t, address, 10)
	require.Empty(t, p.write(1, 0, func(i int) int64 { return int64(100 + i) }))
	raw(t, address, `ALTER TABLE "Thing" ADD UNIQUE ("A") DEFERRABLE INITIALLY DEFERRED`)
	failed := p.write(2, 0, func(i int) int64 {
		if i/2 == 1 {
			return 500
		}
		return int64(100 + i ^ 1)
	})
	require.Len(t, failed, 1)
	require.ErrorIs(t, failed[1], database.ErrValue)
}
