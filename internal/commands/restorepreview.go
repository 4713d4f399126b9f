package commands

import (
	"cmp"
	"strings"
	"time"

	"github.com/otpd/otpd/internal/daemon/migrate"
	"github.com/otpd/otpd/internal/daemon/restore"
)

func (c *restoreWorldCmd) describe(p *Printer, r restore.Result) {
	cfg := c.config()
	p.Linef("the backup %s is intact, and replaces %s", c.Backup, migrate.Shown(cfg.Database()))
	if r.Taken.IsZero() {
		p.Linef("it has neither a time nor a checksum, because another program has made it, or its end is cut off")
	} else {
		p.Linef("the world goes back to %s", r.Taken.Local().Format(time.DateTime+" MST"))
	}

	p.Linef("")
	describeLosses(p, r)
	p.Linef("")
	describeAccounts(p, r)

	if c.Yes || len(r.Kept) > 0 {
		p.Linef("")
	}
	for _, place := range r.Kept {
		p.Linef("what was replaced is kept in %s", place)
	}
	if r.Settings != "" {
		p.Linef("the settings of that time are in %s, in case you need them", r.Settings)
	}
	if c.Yes {
		p.Linef("restored: you can start the game")
	}
}

func describeLosses(p *Printer, r restore.Result) {
	switch {
	case r.Lost == nil:
		p.Linef("all that has happened since is lost, payments included")
	case len(r.Lost) == 0:
		p.Linef("no stored object has changed since")
	default:
		p.Linef("these changes to stored objects are lost, payments included:")
		p.Row("CLASS", "CREATED", "CHANGED", "DELETED")
		for _, c := range r.Lost {
			p.Row(c.Class, c.Created, c.Changed, c.Deleted)
		}
	}
}

func describeAccounts(p *Printer, r restore.Result) {
	switch {
	case r.AccountsFromBackup:
		p.Linef("accounts are as in the backup: repeat the bans, deletions and changes of passwords since then")
	case r.Reconciled.OwnLogin:
		p.Linef(ownLoginAdvice)
	default:
		p.Linef("names, passwords, links and bans stay as they are today")
		p.Linef("newer accounts, which start afresh: %d", r.Reconciled.Added)
		p.Linef("deleted accounts, which the game deletes again: %d", len(r.Reconciled.Deleted))
		if len(r.Reconciled.Deleted) > 0 {
			p.Linef("if they were deleted by mistake, restore with --accounts-from-backup")
		}
	}

	if operators := r.Reconciled.Operators; operators != nil {
		p.Linef("operators, who have to log in again: %s", cmp.Or(strings.Join(operators, ", "), "none"))
	}
}
