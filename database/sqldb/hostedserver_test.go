package sqldb

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestLongWorkLiftsAllTimeoutsOfTheServer(t *testing.T) {
	const timeouts = "FROM pg_settings WHERE name IN ('statement_timeout', 'lock_timeout', 'transaction_timeout')"
	ctx, address := t.Context(), newPostgres(t)
	raw(t, address, "CREATE TABLE seen (name text)", `DO $$ DECLARE n text; BEGIN
		FOR n IN SELECT name `+timeouts+` LOOP
			EXECUTE format('ALTER DATABASE %I SET %s = 77000', current_database(), n);
		END LOOP; END $$`)
	b := opened(t, address)

	const note = "INSERT INTO seen SELECT name " + timeouts + " AND setting <> '0'"
	require.NoError(t, b.engine.(*postgres).alone(ctx, note))
	require.NoError(t, b.change(ctx, running(ctx, statement{sql: note + " AND name <> 'lock_timeout'"})))

	rows, err := b.readRows(ctx, "timeouts", "SELECT name FROM seen")
	require.NoError(t, err)
	require.Empty(t, rows)
}

func TestAddressesThatPoolersAdvise(t *testing.T) {
	for _, advice := range []string{
		execMode + "=simple_protocol",
		execMode + "=exec",
		execMode + "=describe_exec",
		"statement_cache_capacity=0&description_cache_capacity=0",
	} {
		t.Run(advice, func(t *testing.T) {
			newStored(t, newPostgres(t)+"&"+advice, "int32").takes(9)
		})
	}
}
