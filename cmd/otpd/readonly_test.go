package main

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/wire"
)

// server runs statements in a session that can write even while the database is read-only.
func (b *bank) server(statements ...string) {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b.t.Context(), patience)
	defer cancel()
	conn, err := pgx.Connect(ctx, b.pg.URL())
	require.NoError(b.t, err)
	defer conn.Close(ctx)
	for _, s := range append([]string{"SET default_transaction_read_only = off"}, statements...) {
		_, err := conn.Exec(ctx, s)
		require.NoError(b.t, err, s)
	}
}

// TestDatabaseReadOnly makes PostgreSQL read-only under load, as a failover does. Health checks must name the cause, reads must
// work, and commits must be refused. When the database is writable again, all accepted changes must be there.
func TestDatabaseReadOnly(t *testing.T) {
	t.Parallel()
	b := newBank(t, 1)
	stop := b.load()
	b.progress(3)
	b.server("ALTER SYSTEM SET default_transaction_read_only = on", "SELECT pg_reload_conf()")
	b.s.until(func() bool {
		return strings.HasPrefix(b.s.readiness(), notReady+"database: takes no writes: database is read-only: ERROR: cannot execute ") &&
			b.s.metric(`otpd_database_refuses_writes{reason="ReadOnly"}`) == 1 // some connections notice it later
	}, "readyz and the metric say what it is")
	require.Zero(t, b.s.metric("otpd_database_away"))
	b.s.says("takes no writes: database is read-only")

	b.s.until(func() bool {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		err := b.r.DoWait(ctx, func(ctx context.Context) error { return b.commit(ctx, 0) })
		return errors.Is(err, wire.CodeReadOnly)
	}, "a commit says so")
	b.handle(func(ctx context.Context) error { // reads still work
		_, err := ai.Load[Coffer](ctx, b.r, b.ids[cofferCount-1])
		return err
	})
	b.s.until(func() bool {
		var err error
		b.handle(func(ctx context.Context) error {
			_, err = b.r.CreateStored(ctx, &Coffer{}, ai.Place{})
			return nil
		})
		return errors.Is(err, wire.CodeReadOnly)
	}, "a new row is refused")

	b.server("ALTER SYSTEM RESET default_transaction_read_only", "SELECT pg_reload_conf()")
	b.progress(3)
	b.s.until(func() bool { return b.s.readiness() == ready }, "it is ready again")
	b.s.says("takes writes again")
	require.NotContains(t, b.s.errs.String(), "database: away")
	stop()
	b.audit("after the database was read-only")
}
