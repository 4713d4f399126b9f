package daemon

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/otpd/otpd/internal/operator/when"
)

// minLedgerKeep is the shortest ledger_keep outside of dev mode. Less is taken for a wrong unit, as in 6m for months.
const minLedgerKeep = 24 * time.Hour

// checkLedgerKeep returns an error if ledger_keep is too short for production data.
func (c *Config) checkLedgerKeep() error {
	if c.LedgerKeep == 0 || c.LedgerKeep >= minLedgerKeep {
		return nil
	}
	return fmt.Errorf("%s is less than a day, and m means minutes: use the unit d for days, as in 180d for six months",
		when.Format(c.LedgerKeep))
}

// guardLedger replaces a ledger_keep that would erase the ledger. A dev mode that nobody has asked for may do that only
// to its own data.
func (d *Daemon) guardLedger() {
	if d.cfg.Dev && d.guard != noCopy && (!d.game.ImpliedDev || d.guard == scratchData) {
		return
	}

	if err := d.cfg.checkLedgerKeep(); err != nil {
		d.log.Warn("ignoring the setting ledger_keep", "err", err)
		d.cfg.LedgerKeep = 0
	}
}

// givenLedgerKeep returns the setting ledger_keep, or 0 if this daemon has none that counts.
func (d *Daemon) givenLedgerKeep() time.Duration {
	isDefault := d.given.LedgerKeep == defaultLedgerKeep && d.game.Sources["ledger_keep"] == ""
	if isDefault {
		return 0
	}
	return d.cfg.LedgerKeep
}

// ledgerKeep returns how long the ledger is kept. The database has the setting of production, because any daemon of a
// cluster may come to remove old entries. The result is 0 if that cannot be read.
func (d *Daemon) ledgerKeep(ctx context.Context) time.Duration {
	given := d.givenLedgerKeep()
	if given != 0 && d.cfg.Dev {
		return given
	}

	ctx, cancel := context.WithTimeout(ctx, usageTime)
	defer cancel()
	usage, err := d.backend.Usage(ctx)
	if err != nil {
		return 0
	}
	return cmp.Or(max(given, usage.LedgerKeep), d.cfg.LedgerKeep, defaultLedgerKeep)
}
