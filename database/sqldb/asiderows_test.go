package sqldb

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
)

func TestSetAsideValuesAreExportedAndDeletedWithTheirRow(t *testing.T) {
	const loose = "dclass Hero { int32 Gold required db; int32 Age db; };"
	const tight = "dclass Hero { int32(0-100) Gold required db; };"
	begin := func(e *evolution) {
		_, err := e.b.Cluster(e.ctx, database.Cluster{ID: nth(9), Partitions: 1, Created: time.Now()})
		require.NoError(e.t, err)
	}

	for _, running := range []bool{false, true} {
		t.Run(fmt.Sprint("migrated by the daemon ", running), func(t *testing.T) {
			story(t, loose, []string{"Gold=500|Age=41", "Gold=600|Age=42"}, func(t *testing.T, e *evolution) {
				if running {
					begin(e)
					e.release(tight)
				} else {
					e.release(tight)
					begin(e)
				}
				e.do(database.Op{Kind: database.OpDelete, ID: nth(0)})

				asides, err := e.b.Asides(e.ctx, e.schema, []do.ID{nth(0), nth(1)})
				require.NoError(t, err)
				require.Equal(t, []database.Aside{
					{Object: nth(1), Class: "Hero", Field: "Gold", Why: "does not fit", Value: "600"},
					{Object: nth(1), Class: "Hero", Field: "Age", Why: "the field is removed", Value: "42"},
				}, asides)
			})
		})
	}
}

func TestTheColumnsOfEarlierReleasesAreExportedWithoutSecrets(t *testing.T) {
	const loose = "dclass Hero { int32 Gold db; int32 Pin db /* secret */; };"
	const tight = "dclass Hero { int32(0-100) Gold db; int32(0-100) Pin db /* secret */; };"
	story(t, loose, []string{"Gold=500|Pin=4711"}, func(t *testing.T, e *evolution) {
		e.sql(`ALTER TABLE "Hero" RENAME COLUMN "Gold" TO "Gold_before_2"`)
		e.sql(`ALTER TABLE "Hero" RENAME COLUMN "Pin" TO "Pin_before_2"`)
		require.NoError(t, e.offer(tight))

		asides, err := e.b.Asides(e.ctx, e.schema, []do.ID{nth(0)})
		require.NoError(t, err)
		require.Equal(t, []database.Aside{
			{Object: nth(0), Class: "Hero", Field: "Gold", Why: "the field has changed", Value: "500"},
		}, asides)
	})
}
