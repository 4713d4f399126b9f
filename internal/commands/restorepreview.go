package commands

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/daemon/migrate"
	"github.com/otpd/otpd/internal/daemon/restore"
	"github.com/otpd/otpd/internal/stored/paymentrow"
)

func (c *restoreWorldCmd) describe(p *Printer, r restore.Result) {
	c.describeSource(p, r)
	p.Linef("")
	describeLosses(p, r)
	describeReceipts(p, r.Receipts)
	describeTables(p, r.Tables)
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

func (c *restoreWorldCmd) describeSource(p *Printer, r restore.Result) {
	cfg := c.config()
	present := migrate.Shown(cfg.Database())

	switch {
	case r.InPlace:
		p.Linef("%s is the game's database already, and is accepted as it was recovered", present)
	case daemon.IsPostgresURL(c.Backup):
		p.Linef("a copy of %s replaces %s", migrate.Shown(c.Backup), present)
	case r.Taken.IsZero():
		p.Linef("the backup %s is intact, and replaces %s", c.Backup, present)
		p.Linef("it has neither a time nor a checksum, because it is a plain copy of a database, or its end is cut off")
	default:
		p.Linef("the backup %s is intact, and replaces %s", c.Backup, present)
		p.Linef("the world goes back to %s", r.Taken.Local().Format(time.DateTime+" MST"))
	}
}

func describeLosses(p *Printer, r restore.Result) {
	switch {
	case r.Lost == nil:
		p.Linef("all that has happened since is lost, payments included")
	case len(r.Lost) == 0 && len(r.Unreadable) > 0:
		p.Linef("no stored object that can be read has changed since")
	case len(r.Lost) == 0:
		p.Linef("no stored object has changed since")
	default:
		p.Linef("these changes to stored objects are lost, payments included:")
		p.Row("CLASS", "CREATED", "CHANGED", "DELETED")
		for _, c := range r.Lost {
			p.Row(c.Class, c.Created, c.Changed, c.Deleted)
		}
	}

	if len(r.Unreadable) > 0 {
		p.Linef("these tables go back, too, but cannot be read to see what is lost: %s",
			strings.Join(r.Unreadable, ", "))
	}
}

func describeReceipts(p *Printer, receipts []sqldb.ChangedReceipt) {
	if len(receipts) == 0 {
		return
	}

	p.Linef("")
	p.Linef("these receipts are taken back with their goods; have your payment provider send their events again:")
	p.Row("PAYMENT", "RECEIPT", "FIELDS")
	for _, r := range receipts {
		var others []string
		for _, name := range slices.Sorted(maps.Keys(r.Fields)) {
			if name != paymentrow.KeyName {
				others = append(others, name+"="+string(r.Fields[name]))
			}
		}

		since := "changed"
		if r.New {
			since = "created"
		}
		p.Row(r.Fields[paymentrow.KeyName], since, strings.Join(others, " "))
	}
}

func describeTables(p *Printer, tables []sqldb.ChangedTable) {
	if len(tables) == 0 {
		return
	}
	count := func(rows *int64) any {
		if rows == nil {
			return "no table"
		}
		return *rows
	}

	p.Linef("")
	p.Linef("these tables of your own have changed, and go back, too:")
	p.Row("TABLE", "ROWS NOW", "IN THE BACKUP")
	for _, t := range tables {
		p.Row(t.Name, count(t.Rows), count(t.InBackup))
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
