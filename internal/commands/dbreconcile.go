package commands

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"

	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/daemon/printable"
)

// dbReconcileCmd is `otpd db reconcile`.
type dbReconcileCmd struct {
	Restored string `arg:"" help:"The restored database: a data directory, sqlite:FILE or a postgres:// URL. No daemon may have run on it yet."`
	From     string `placeholder:"REPLACED" help:"The database that it replaces, if that is readable and trusted. Operators, the audit log, accounts and bans are taken from it."`
	Yes      bool   `help:"Really change the restored database. Without it, the command shows what it would do, and fails."`
	JSON     bool   `help:"Print the result as JSON, for programs."`
}

// Run reconciles.
func (c *dbReconcileCmd) Run(out io.Writer) (err error) {
	restored, err := parseStore("RESTORED", c.Restored)
	if err != nil {
		return err
	}
	var replaced store
	if c.From != "" {
		replaced, err = parseStore("--from", c.From)
		if err != nil {
			return err
		}
	}
	if restored.address == replaced.address || sameFile(restored.file, replaced.file) {
		return fmt.Errorf("--from names the restored database itself: %w", daemon.ErrConfig)
	}

	release, err := reserve(restored, store{})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, release()) }()

	result, err := sqldb.Reconcile(daemon.UntilSignal(), restored.address, replaced.address, !c.Yes)
	if err != nil {
		return err
	}
	inDataDir := filepath.Base(restored.file) == daemon.DatabaseFile
	if c.Yes && inDataDir {
		if err := daemon.ForgetWorld(filepath.Dir(restored.file)); err != nil {
			return err
		}
	}

	warnOfDropped(result)
	if c.JSON {
		err = json.NewEncoder(out).Encode(result)
	} else {
		_, err = io.WriteString(out, printable.Lines(c.describe(result, inDataDir)))
	}
	if err == nil && !c.Yes {
		return errors.New("nothing was changed: add --yes")
	}
	return err
}

const ownLoginAdvice = "the game does not use otpd's accounts: whatever it stores about logins is as in the backup"

func warnOfDropped(r sqldb.Reconciled) {
	if r.Dropped > 0 {
		Notef("warning: %d newer accounts or linked logins are lost, because the backup lacks their class. "+
			"To keep them, run otpd migrate up on the restored database, and then otpd db reconcile", r.Dropped)
	}
}

func (c *dbReconcileCmd) describe(r sqldb.Reconciled, inDataDir bool) string {
	var text strings.Builder
	fmt.Fprintf(&text, "operators' logins that end: %d\n", r.Logins)
	fmt.Fprintf(&text, "operators: %s\n", cmp.Or(strings.Join(r.Operators, ", "), "none"))
	if inDataDir {
		text.WriteString("the file world goes, with the objects that the daemon had in memory\n")
	} else {
		text.WriteString("to do: delete the file world in the data directory of a single daemon\n")
	}

	if c.From == "" {
		text.WriteString("to do: remove the operators who have left, and repeat the bans, deletions " +
			"and changes of passwords since the backup. --from does that with the replaced database\n")
		return text.String()
	}

	if r.OwnLogin {
		text.WriteString(ownLoginAdvice + "\n")
		return text.String()
	}

	fmt.Fprintf(&text, "accounts that get their later name, password, tokens, roles or ban: %d\n", r.Accounts)
	fmt.Fprintf(&text, "newer accounts, which start afresh: %d\n", r.Added)
	fmt.Fprintf(&text, "logins that were linked since: %d\n", r.Linked)
	fmt.Fprintf(&text, "linked logins that were removed since: %d\n", r.Unlinked)
	fmt.Fprintf(&text, "accounts that were deleted since, and get a ban: %d\n", len(r.Deleted))
	for _, id := range r.Deleted {
		fmt.Fprintf(&text, hintFormat("to do once the game runs: otpd account delete %s --yes\n"), id)
	}
	return text.String()
}
