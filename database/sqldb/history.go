package sqldb

import (
	"context"
	"encoding/hex"
	"fmt"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
)

// The schemas that a database has had. The table is created on first use, and earlier releases ignore it, so it needs no new format.
const (
	historyName  = "otpd_schema_history"
	historyTable = "CREATE TABLE " + historyName + " (fingerprint text PRIMARY KEY, version bigint NOT NULL, text text NOT NULL)"
)

// The history keeps the newest schemas, up to both limits. A daemon parses all of them when it starts.
const (
	historySchemas = 100
	historyBytes   = 8 << 20
)

// remember adds the text of a schema to the history, and drops the oldest ones beyond the limits. A role that may not create or write
// the table can still change the schema record, as it always could: then nothing is remembered.
func (b *Backend) remember(ctx context.Context, tx transaction, version uint64, text []byte) error {
	if _, err := tx.query(ctx, statement{sql: "SAVEPOINT history"}); err != nil {
		return err
	}
	if b.addToHistory(ctx, tx, version, text) == nil {
		return nil
	}
	_, err := tx.query(ctx, statement{sql: "ROLLBACK TO SAVEPOINT history"})
	return err
}

func (b *Backend) addToHistory(ctx context.Context, tx transaction, version uint64, text []byte) error {
	have, err := b.readCatalog(ctx, tx)
	if err != nil {
		return err
	}
	if have.columns[historyName] == nil {
		if _, err := tx.query(ctx, statement{sql: historyTable}); err != nil {
			return err
		}
	}
	schema, err := do.ParseSchema(text)
	if err != nil {
		return err
	}
	sum := schema.Fingerprint()
	q := builder{d: b.d}
	q.text("INSERT INTO %s (fingerprint, version, text) VALUES (%s, %s, %s) ON CONFLICT (fingerprint) DO UPDATE SET version = excluded.version, text = excluded.text",
		historyName, q.param(hex.EncodeToString(sum[:])), q.param(int64(version)), q.param(string(text)))
	if _, err := tx.query(ctx, q.statement()); err != nil {
		return err
	}
	_, err = tx.query(ctx, statement{sql: fmt.Sprintf(`DELETE FROM %s WHERE fingerprint IN (SELECT fingerprint FROM (
		SELECT fingerprint, count(*) OVER newer AS n, sum(length(text)) OVER newer AS size FROM %[1]s WINDOW newer AS (ORDER BY version DESC, fingerprint)
		) AS kept WHERE n > %d OR n > 1 AND size > %d)`, historyName, historySchemas, historyBytes)})
	return err
}

// EarlierSchema returns the schema with that fingerprint, or nil if the database does not remember having had it.
func (b *Backend) EarlierSchema(ctx context.Context, fingerprint []byte) (*do.Schema, error) {
	var rows []sqlRow
	err := b.engine.transact(ctx, reading, func(tx transaction) error {
		have, err := b.readCatalog(ctx, tx)
		if err != nil || have.columns[historyName] == nil {
			return err
		}
		q := builder{d: b.d}
		q.text("SELECT text FROM %s WHERE fingerprint = %s", historyName, q.param(hex.EncodeToString(fingerprint)))
		rows, err = tx.query(ctx, q.statement())
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("database: read an earlier schema: %w", err)
	}
	if len(rows) == 0 {
		return nil, nil
	}
	text, _ := rows[0][0].(string)
	return do.ParseSchema([]byte(text))
}

// Superseded returns the earlier schemas of the database that are incompatible with its present one: the first difference, by the
// fingerprint in hex. The database remembers the last 100 schemas, up to 8 MiB of text.
func (b *Backend) Superseded(ctx context.Context) (map[string]string, error) {
	var record database.SchemaRecord
	var rows []sqlRow
	err := b.engine.transact(ctx, reading, func(tx transaction) error {
		have, err := b.readCatalog(ctx, tx)
		if err != nil || have.columns[historyName] == nil {
			return err
		}
		if record, err = b.readSchema(ctx, tx); err != nil {
			return err
		}
		rows, err = tx.query(ctx, statement{sql: "SELECT fingerprint, text FROM " + historyName})
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("database: read earlier schemas: %w", err)
	}
	present, err := do.ParseSchema(record.Text)
	if err != nil {
		return nil, fmt.Errorf("database: schema record %d: %w", record.Version, err)
	}
	superseded := map[string]string{}
	for _, row := range rows {
		fingerprint, _ := row[0].(string)
		text, _ := row[1].(string)
		earlier, err := do.ParseSchema([]byte(text))
		if err != nil {
			return nil, fmt.Errorf("database: earlier schema %s: %w", fingerprint, err)
		}
		if fit, why := do.Compare(earlier, present); fit == do.Incompatible {
			superseded[fingerprint] = why
		}
	}
	return superseded, nil
}
