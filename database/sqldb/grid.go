package sqldb

import (
	"context"
	"fmt"
	"strings"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// The geometry of a grid is an entry of otpd_object, under an id that no object has. In place of a class it has a text
// such as "grid of #10: Start 0, Cols 101, Rows 101, Cell 20". Every daemon may write such an entry, even if its
// database user may not create a table.

// gridEntry returns the id of a parent's entry, and what stands before the geometry.
func gridEntry(parent do.ID) (id do.ID, prefix string) {
	prefix = "grid of " + parent.String() + ": "
	return wire.MarkID(parent, prefix), prefix
}

// gridRecords is a database.GridKeeper within a transaction.
type gridRecords struct {
	b      *Backend
	tx     transaction
	dryRun bool
}

func (g gridRecords) Geometry(ctx context.Context, parent do.ID) (string, error) {
	id, prefix := gridEntry(parent)
	q := builder{d: g.b.d}
	q.text("SELECT class FROM otpd_object WHERE otpd_id = %s", q.param(g.b.d.id(id)))

	rows, err := g.tx.query(ctx, q.statement())
	if err != nil || len(rows) == 0 {
		return "", err
	}
	text, _ := rows[0][0].(string)
	return strings.TrimPrefix(text, prefix), nil
}

func (g gridRecords) SetGeometry(ctx context.Context, parent do.ID, geometry string) error {
	if g.dryRun {
		return nil
	}

	id, prefix := gridEntry(parent)
	q := builder{d: g.b.d}
	if geometry == "" {
		q.text("DELETE FROM otpd_object WHERE otpd_id = %s", q.param(g.b.d.id(id)))
	} else {
		q.text("INSERT INTO otpd_object (otpd_id, class)")
		q.text(" VALUES (%s, %s)", q.param(g.b.d.id(id)), q.param(prefix+geometry))
		q.text(" ON CONFLICT (otpd_id) DO UPDATE SET class = excluded.class")
	}
	return execute(ctx, g.tx, q.statement())
}

// Geometry, for otpd's own packages, implements database.GridKeeper.
func (b *Backend) Geometry(ctx context.Context, parent do.ID) (string, error) {
	return read(ctx, b, "grid of "+parent.String(), func(tx transaction) (string, error) {
		return gridRecords{b: b, tx: tx}.Geometry(ctx, parent)
	})
}

// SetGeometry, for otpd's own packages, implements database.GridKeeper.
func (b *Backend) SetGeometry(ctx context.Context, parent do.ID, geometry string) error {
	err := b.engine.transact(ctx, writing, func(tx transaction) error {
		return gridRecords{b: b, tx: tx}.SetGeometry(ctx, parent, geometry)
	})
	if err != nil {
		return fmt.Errorf("database: record the grid of %s: %w", parent, err)
	}
	return nil
}
