package sqldb

import (
	"context"
	"encoding/json"
	"slices"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/rules/secret"
	"github.com/otpd/otpd/internal/stored/paymentrow"
	"github.com/otpd/otpd/wire"
)

// ChangedReceipt, for otpd's own packages, is the receipt of a payment that was created or changed after a backup.
type ChangedReceipt struct {
	ID  do.ID `json:"id"`
	New bool  `json:"new"` // false: the backup has an earlier state, as before a refund
	// Fields are the later values, without secrets.
	Fields map[string]json.RawMessage `json:"fields"`
}

// readReceipts adds receipts to the result, with their fields.
func (c *comparison) readReceipts(ctx context.Context, receipts []ChangedReceipt) error {
	const page = 500
	class := paymentrow.Class(c.schema)

	for some := range slices.Chunk(receipts, page) {
		var reads []database.Op
		for _, r := range some {
			reads = append(reads, database.Op{Kind: database.OpGet, ID: r.ID, Class: class, All: true})
		}
		rows, err := doAll(ctx, c.now, c.schema, reads...)
		if err != nil {
			return err
		}

		for i, r := range some {
			r.Fields = map[string]json.RawMessage{}
			for _, column := range c.now.tables.of(class).byNum {
				f := column.field
				if value, ok := rows[i].Fields.Get(f.Number); ok && !secret.Is(f) {
					r.Fields[f.Name] = wire.AppendFieldJSON(nil, f, value)
				}
			}
			c.result.Receipts = append(c.result.Receipts, r)
		}
	}
	return nil
}
