package sqldb

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/evolve"
	"github.com/otpd/otpd/internal/stored/migration"
)

func always(*do.Schema) bool { return true }
func never(*do.Schema) bool  { return false }

func schemaOfText(t *testing.T, text string) *do.Schema {
	t.Helper()
	s, err := do.ParseSchema([]byte(text))
	require.NoError(t, err)
	return s
}

const (
	lampText       = "dclass Lamp { int8 Light db; };"
	persistentText = lampText + "dclass Post /*3 persistent */ {};"
)

// lampsOfFormat gives a database a schema and an older format.
func lampsOfFormat(t *testing.T, address string, n int) {
	t.Helper()
	_, err := opened(t, address).SetSchema(t.Context(), 0, schemaOfText(t, lampText))
	require.NoError(t, err)
	olderFormat(t, address, n)
}

func onTrial(t *testing.T, address string) *Backend {
	t.Helper()
	b, err := OpenOnTrial(t.Context(), address)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, b.Close()) })
	require.Equal(t, format, formatOf(t, address))
	return b
}

func TestUndoRestoresFormatAndSchema(t *testing.T) {
	for _, older := range []int{3, 5} {
		t.Run(fmt.Sprint(older), func(t *testing.T) {
			both(t, func(t *testing.T, address string) {
				lampsOfFormat(t, address, older)
				b := onTrial(t, address)
				b.Attend(t.Context(), do.NewID(0, 1, 1))
				before, err := b.Schema(t.Context())
				require.NoError(t, err)
				for i, text := range []string{persistentText, persistentText + "dclass Sign {};"} {
					_, err = b.BeginSchema(t.Context(), uint64(i+1), schemaOfText(t, text))
					require.NoError(t, err)
				}

				waiting, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
				defer cancel()
				require.ErrorIs(t, b.Complete(waiting), context.DeadlineExceeded, "chores cannot be undone")

				require.NoError(t, b.Undo(t.Context(), always))
				require.Equal(t, older, formatOf(t, address))
				after, err := b.Schema(t.Context())
				require.NoError(t, err)
				require.Equal(t, before, after)

				opened(t, address) // it would fail at a table that the first conversion has left
			})
		})
	}
}

func TestUndoLeavesWhatIsNeeded(t *testing.T) {
	for name, meanwhile := range map[string]func(t *testing.T, b *Backend, address string) error{
		"the daemon has started": func(t *testing.T, b *Backend, _ string) error {
			b.Keep()
			return b.Complete(t.Context())
		},
		"the rows were converted": func(t *testing.T, b *Backend, _ string) error {
			_, err := b.Replace(t.Context(), schemaOfText(t, "dclass Lamp { string Light db; };"))
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			address := newSQLite(t)
			lampsOfFormat(t, address, 5)
			b := onTrial(t, address)
			require.NoError(t, meanwhile(t, b, address))

			require.NoError(t, b.Undo(t.Context(), always))
			require.Equal(t, format, formatOf(t, address))
		})
	}
}

// The format goes back in these cases, and the next start converts the database again.
func TestUndoLeavesASchemaThatIsNeeded(t *testing.T) {
	for name, undo := range map[string]func(t *testing.T, b *Backend, address string) error{
		"objects in memory need it": func(t *testing.T, b *Backend, _ string) error {
			_, err := b.BeginSchema(t.Context(), 1, schemaOfText(t, persistentText))
			require.NoError(t, err)
			return b.Undo(t.Context(), never)
		},
		"another process has written it": func(t *testing.T, b *Backend, address string) error {
			_, err := b.BeginSchema(t.Context(), 1, schemaOfText(t, lampText+"dclass Sign {};"))
			require.NoError(t, err)
			_, err = opened(t, address).SetSchema(t.Context(), 2, schemaOfText(t, persistentText))
			require.NoError(t, err)
			return b.Undo(t.Context(), always)
		},
	} {
		t.Run(name, func(t *testing.T) {
			address := newSQLite(t)
			lampsOfFormat(t, address, 5)
			require.NoError(t, undo(t, onTrial(t, address), address))

			record, err := opened(t, address).Schema(t.Context())
			require.NoError(t, err)
			require.Contains(t, string(record.Text), "/*3 persistent */")
			require.Equal(t, format, formatOf(t, address))
		})
	}
}

func TestUndoAndAnotherDaemonExcludeEachOther(t *testing.T) {
	address := newPostgres(t)
	lampsOfFormat(t, address, 5)
	alpha := Daemon{ID: do.NewID(0, 1, 1), Name: "alpha", Route: "10.0.0.1:7200"}

	first, second := onTrial(t, address), onTrial(t, address)
	require.NoError(t, first.Undo(t.Context(), always))
	_, _, err := second.Enter(t.Context(), alpha)
	require.ErrorContains(t, err, "its format has changed to 5")

	first = onTrial(t, address)
	_, _, err = second.Enter(t.Context(), alpha)
	require.NoError(t, err)
	raw(t, address, "UPDATE otpd_daemon SET seen = now() + interval '1 hour'")
	require.NoError(t, first.Undo(t.Context(), always))
	require.Equal(t, format, formatOf(t, address))
}

func TestChangeOfTheSchemaConvertsTheFormatUnlessItIsRefused(t *testing.T) {
	both(t, func(t *testing.T, address string) {
		lampsOfFormat(t, address, 5)
		b, err := OpenAsIs(t.Context(), address)
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, b.Close()) })
		other := schemaOfText(t, "dclass Lamp { string Light db; };")

		_, err = b.SetSchema(t.Context(), 1, other)
		require.ErrorIs(t, err, database.ErrDestructive)
		_, err = b.Migrate(t.Context(), &migration.Job{Schema: evolve.WithStep(other, 1)})
		require.ErrorIs(t, err, migration.ErrSteps)
		require.Equal(t, 5, formatOf(t, address))

		_, err = b.SetSchema(t.Context(), 1, schemaOfText(t, persistentText))
		require.NoError(t, err)
		require.Equal(t, format, formatOf(t, address))

		olderFormat(t, address, 5)
		_, err = b.Migrate(t.Context(), &migration.Job{Schema: other})
		require.NoError(t, err)
		require.Equal(t, format, formatOf(t, address))
	})
}
