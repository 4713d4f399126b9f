//go:build linux

package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os/exec"

	"github.com/otpd/otpd/bench/realms"
	"github.com/otpd/otpd/internal/rig/testpg"
)

const auditQuery = `SELECT json_build_object(
	'Parcels', (SELECT count(*) FROM "DurableMessage"),
	'Heroes', (SELECT json_agg(h) FROM (SELECT otpd_id AS "ID", "Gold", "Spent", "Gems" FROM "Hero") h))`

// audit fails while anything is under way or unwritten, and for good if something was lost or doubled.
func (c *cluster) audit(ctx context.Context) error {
	if calls := c.crowd.Busy.Load(); calls > 0 {
		return fmt.Errorf("%d calls are not answered", calls)
	}

	psql, err := testpg.Program("psql")
	if err != nil {
		return err
	}
	cmd := exec.CommandContext(ctx, psql, "-XAt", "-c", auditQuery, c.database.URL())
	cmd.Env = []string{} // no settings of the user
	out, err := cmd.CombinedOutput()
	if err != nil {
		return fmt.Errorf("psql: %w: %s", err, out)
	}

	var stored struct {
		Parcels int
		Heroes  []realms.Row
	}
	if err := json.Unmarshal(out, &stored); err != nil {
		return err
	}
	if stored.Parcels > 0 {
		return fmt.Errorf("%d parcels are not delivered", stored.Parcels)
	}
	return c.crowd.Books.Audit(stored.Heroes)
}
