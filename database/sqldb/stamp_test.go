package sqldb

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
)

// A stamp raises the version of a row, by single statements and by shared ones, and a copy is written only below its stamp.
func TestStamps(t *testing.T) {
	for name, address := range map[string]string{"sqlite": "sqlite:" + filepath.Join(t.TempDir(), "db"), "postgres": newPostgres(t)} {
		t.Run(name, func(t *testing.T) {
			s := newStored(t, address, "int32")
			group := database.Op{Kind: database.OpGroup, Parts: []database.Op{s.set(8)}}
			for i := range uint64(leastBulk) {
				set := s.set(8)
				set.ID = do.NewID(1, 3, i)
				done(t, s.b, s.schema, database.Op{Kind: database.OpCreate, ID: set.ID, Class: s.schema.Class("Thing"), Fields: s.values(7)})
				group.Parts = append(group.Parts, set)
			}
			version := func(stamp uint64) uint64 {
				group.Parts[0].Stamp = stamp
				return s.worked(group).Results[0].Rows[0].Row
			}
			require.EqualValues(t, 65, version(65))
			require.EqualValues(t, 66, version(65))

			group.Parts = []database.Op{s.set(9)}
			group.Parts[0].Copy = true
			require.EqualValues(t, 67, version(66))
			s.has(8)
			require.EqualValues(t, 1<<40, version(1<<40))
			s.has(9)
		})
	}
}
