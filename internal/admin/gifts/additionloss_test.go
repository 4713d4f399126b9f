package gifts

import (
	"net/http/httptest"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/internal/admin"
	"github.com/otpd/otpd/internal/stored/receipt"
	"github.com/otpd/otpd/messagedirector"
)

// The database has lost the records of these names, so only the time in a name tells whether it was used before.
func TestOnlyNewAdditionsFollowALoss(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, err := sqldb.Open(t.Context(), "sqlite:"+filepath.Join(t.TempDir(), "db"))
		require.NoError(t, err)
		defer db.Close()
		director, err := messagedirector.New(messagedirector.Config{})
		require.NoError(t, err)

		s := &admin.Server{Config: admin.Config{Database: db, Director: director}}
		r := &admin.Request{Request: httptest.NewRequest("POST", "/", nil), Server: s}
		claim := func(name string) error { return (&addition{r: r, name: name}).claimName() }

		old := receipt.NewName(time.Now())
		byFastClock := receipt.NewName(time.Now().Add(time.Hour))
		require.NoError(t, s.Database.NoteLoss(t.Context()))

		for range 2 { // the second time, the fast clock's moment has passed
			time.Sleep(40 * time.Minute)
			for _, name := range []string{"ticket-7", old, byFastClock} {
				require.ErrorContains(t, claim(name), "has lost transactions", name)
			}
			require.NoError(t, claim(receipt.NewName(time.Now())))
		}
	})
}
