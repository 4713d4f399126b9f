package daemon

import (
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
	if d.cfg.Dev && (!d.game.ImpliedDev || d.guard == scratchData) {
		return
	}

	if err := d.cfg.checkLedgerKeep(); err != nil {
		d.log.Warn("ignoring the setting ledger_keep: the ledger is kept for 30 days", "err", err)
		d.cfg.LedgerKeep = defaultLedgerKeep
	}
}
