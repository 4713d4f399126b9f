package sqldb

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/wire"
)

// Errors of one row or table. None of them is news of the whole database.

// other is a second Thing, with the same value.
func (s *stored) other() do.ID {
	s.t.Helper()
	id := do.NewID(1, 3, 1)
	done(s.t, s.b, s.schema, database.Op{Kind: database.OpCreate, ID: id, Class: s.schema.Class("Thing"), Fields: s.values(7)})
	return id
}

// trigger has each update of a Thing whose A becomes 13 do something, in PL/pgSQL.
func trigger(t *testing.T, address, what string) {
	t.Helper()
	raw(t, address, `CREATE FUNCTION unlucky() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN IF NEW."A" = 13 THEN `+what+`; END IF; RETURN NEW; END $$`,
		`CREATE TRIGGER unlucky BEFORE UPDATE ON "Thing" FOR EACH ROW EXECUTE FUNCTION unlucky()`)
}

// onlyThat checks that a set of one object has the code, whatever else is in the batch.
func (s *stored) onlyThat(code wire.Code, text string) {
	s.t.Helper()
	other := s.other()
	beside := s.set(8)
	beside.ID = other
	worked := s.worked(beside, s.set(13), s.get())
	require.Equal(s.t, wire.CodeOK, worked.Code, worked.Text)
	require.Equal(s.t, wire.CodeOK, worked.Results[0].Code, worked.Results[0].Text)
	require.Equal(s.t, code, worked.Results[1].Code, worked.Results[1].Text)
	require.Contains(s.t, worked.Results[1].Text, text)
	require.Equal(s.t, wire.CodeOK, worked.Results[2].Code, worked.Results[2].Text)
	s.has(7)
}

// A trigger may raise whatever code it likes: one of its own, or of a class that PostgreSQL has and does not use so.
func TestTriggersOwnCode(t *testing.T) {
	for code, want := range map[string]wire.Code{
		"U0001": wire.CodeValue, "45000": wire.CodeValue, "P0001": wire.CodeValue, "27000": wire.CodeValue,
		"55000": wire.CodeDBError, "XX000": wire.CodeDBError, "55P03": wire.CodeDBError, "57014": wire.CodeDBError,
	} {
		t.Run(code, func(t *testing.T) {
			s := newStored(t, newPostgres(t), "int32")
			trigger(t, s.address, `RAISE EXCEPTION 'no luck' USING ERRCODE = '`+code+`'`)
			s.onlyThat(want, "no luck")
		})
	}
}

// A statement that takes too long, or waits for a lock, fails alone, within the time limit of the whole batch.
func TestSlowStatementFailsAlone(t *testing.T) {
	limited := func(t *testing.T, s *stored) {
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), 4*time.Second) // as the role has it
		defer cancel()
		other := s.set(8)
		other.ID = s.other()
		w := database.Work{Number: 1, Schema: s.schema, Ops: []database.Op{other, s.set(13), s.get()}}
		worked := w.Run(ctx, s.b).Body.(*wire.DBWorked)
		require.Equal(t, wire.CodeOK, worked.Code, worked.Text)
		require.Equal(t, wire.CodeOK, worked.Results[0].Code, worked.Results[0].Text)
		require.Equal(t, wire.CodeDBError, worked.Results[1].Code, worked.Results[1].Text)
		require.Equal(t, wire.CodeOK, worked.Results[2].Code, worked.Results[2].Text)
	}
	t.Run("slow", func(t *testing.T) {
		s := newStored(t, newPostgres(t), "int32")
		trigger(t, s.address, `PERFORM pg_sleep(60)`)
		limited(t, s)
	})
	t.Run("locked", func(t *testing.T) {
		s := newStored(t, newPostgres(t), "int32")
		conn, err := pgx.Connect(t.Context(), s.address)
		require.NoError(t, err)
		defer conn.Close(context.Background())
		_, err = conn.Exec(t.Context(), `BEGIN; SELECT * FROM "Thing" FOR UPDATE`)
		require.NoError(t, err)
		limited(t, s)
	})
}

// garble writes nonsense into the middle of each page of a file.
func garble(t *testing.T, file string, pageSize int64, from, to int64) {
	t.Helper()
	f, err := os.OpenFile(file, os.O_RDWR, 0)
	require.NoError(t, err)
	defer f.Close()
	nonsense := make([]byte, pageSize)
	for i := range nonsense {
		nonsense[i] = 0xa5
	}
	for page := from; page < to; page++ {
		_, err := f.WriteAt(nonsense, page*pageSize)
		require.NoError(t, err)
	}
}

func TestDamagedIndexOfPostgres(t *testing.T) {
	server := testpg.Own(t)
	s := newStored(t, server.URL(), "int32")
	id := s.other()
	conn, err := pgx.Connect(t.Context(), s.address)
	require.NoError(t, err)
	var dir, file string
	require.NoError(t, conn.QueryRow(t.Context(), "SHOW data_directory").Scan(&dir))
	_, err = conn.Exec(t.Context(), `CREATE TABLE "Sound" AS SELECT 1; CREATE INDEX odd ON "Thing" ("A", otpd_created); CHECKPOINT`)
	require.NoError(t, err)
	require.NoError(t, conn.QueryRow(t.Context(), "SELECT pg_relation_filepath('odd')").Scan(&file))
	require.NoError(t, conn.Close(t.Context()))
	require.NoError(t, server.Kill())
	garble(t, filepath.Join(dir, file), 8192, 1, 2) // planning reads the first page
	require.NoError(t, server.Restart(t.Context()))

	other := s.set(8)
	other.ID = id
	require.Eventually(t, func() bool { // the connections of before the restart are found to be gone
		_, err := s.b.Schema(t.Context())
		return err == nil
	}, time.Minute, 5*time.Millisecond)
	worked := s.worked(s.get(), s.set(8), other)
	require.Equal(t, wire.CodeOK, worked.Code, worked.Text)
	require.Equal(t, wire.CodeOK, worked.Results[0].Code, worked.Results[0].Text)
	for _, r := range worked.Results[1:] {
		require.Equal(t, wire.CodeDBError, r.Code, r.Text)
		require.Contains(t, r.Text, "XX00")
	}
	require.NoError(t, s.b.Probe(t.Context()))
	raw(t, s.address, "REINDEX INDEX odd")
	s.takes(9)
}

func TestDamagedIndexOfSQLite(t *testing.T) {
	file := filepath.Join(t.TempDir(), "otpd.db")
	s := newStored(t, "sqlite:"+file, "int32")
	raw(t, s.address, `CREATE INDEX odd ON "Thing" ("A", otpd_created)`)
	var page int64
	require.NoError(t, s.b.engine.(*sqliteEngine).writer.Close())
	require.NoError(t, s.b.engine.(*sqliteEngine).reader.QueryRowContext(t.Context(), "SELECT rootpage FROM sqlite_master WHERE name = 'odd'").Scan(&page))
	require.NoError(t, s.b.Close())
	garble(t, file, 4096, page-1, page)
	s.b = opened(t, s.address)
	worked := s.worked(s.get(), s.set(8))
	require.Equal(t, wire.CodeOK, worked.Code, worked.Text)
	require.Equal(t, wire.CodeOK, worked.Results[0].Code, worked.Results[0].Text)
	require.Equal(t, wire.CodeDBError, worked.Results[1].Code, worked.Results[1].Text)
	require.NoError(t, s.b.Probe(t.Context()))
	s.has(7)
}

// After a table was altered, the next statement on any connection works.
func TestAlteredTable(t *testing.T) {
	s := newStored(t, newPostgres(t), "int32")
	together(t, func(context.Context, int) error { // so that several connections know the table
		_, err := s.b.Do(t.Context(), s.schema, []database.Op{s.get(), s.set(7)})
		return err
	})
	raw(t, s.address, `ALTER TABLE "Thing" ALTER COLUMN "A" TYPE bigint`)
	for range daemons {
		s.has(7)
	}
	s.takes(8)
}
