package commands

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/daemon/printable"
	"github.com/otpd/otpd/internal/sys/disk"
)

// dbCmd is `otpd db`.
type dbCmd struct {
	Copy dbCopyCmd `cmd:"" help:"Copy a stopped world into an empty database, and compare the two row by row."`

	Reconcile dbReconcileCmd `cmd:"" help:"After restoring a backup: end old logins, and take over later operators and bans."`
}

// dbCopyCmd is `otpd db copy`.
type dbCopyCmd struct {
	From string `arg:"" help:"The source: a data directory, sqlite:FILE or a postgres:// URL."`
	To   string `arg:"" help:"The target, in the same forms. A PostgreSQL database must exist, and have no tables."`
	JSON bool   `help:"Print the result as JSON, for programs."`
}

// store is one end of a copy.
type store struct {
	address string // for sqldb
	shown   string // without a password
	file    string // empty for PostgreSQL
}

// parseStore does not quote what it refuses, which may be a mistyped URL with a password.
func parseStore(name, arg string) (store, error) {
	if strings.HasPrefix(arg, "postgres://") || strings.HasPrefix(arg, "postgresql://") {
		return store{address: arg, shown: daemon.WithoutPassword(arg)}, nil
	}
	file, isFile := strings.CutPrefix(arg, "sqlite:")
	file = strings.TrimPrefix(file, "//")
	isURL := strings.Contains(file, ":/") && filepath.VolumeName(file) == ""
	if file == "" || isURL || strings.Contains(file, "password=") {
		const text = "%s: want a data directory, sqlite:FILE or a postgres:// URL: %w"
		return store{}, fmt.Errorf(text, name, daemon.ErrConfig)
	}
	if info, err := os.Stat(file); !isFile && (err != nil || info.IsDir()) {
		file = filepath.Join(file, daemon.DatabaseFile)
	}
	return store{address: "sqlite:" + file, shown: file, file: file}, nil
}

// Run copies. Progress goes to standard error.
func (c *dbCopyCmd) Run(out io.Writer) (err error) {
	from, err := parseStore("FROM", c.From)
	if err != nil {
		return err
	}
	to, err := parseStore("TO", c.To)
	if err != nil {
		return err
	}
	release, err := reserve(from, to)
	if err != nil {
		return err
	}
	ctx, began := daemon.UntilSignal(), time.Now()
	copied, err := sqldb.Copy(ctx, from.address, to.address, progressPrinter(os.Stderr))
	if err != nil && ctx.Err() != nil {
		err = errors.New("interrupted: the target is still empty, and the copy can be run again")
	}
	if err = errors.Join(err, release()); err != nil {
		return err
	}
	if c.JSON {
		e := json.NewEncoder(out)
		e.SetIndent("", "  ")
		return e.Encode(struct {
			From string `json:"from"`
			To   string `json:"to"`
			sqldb.Copied
			Seconds float64 `json:"seconds"`
		}{from.shown, to.shown, copied, time.Since(began).Seconds()})
	}
	t := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, "TABLE\tROWS")
	for _, table := range copied.Tables {
		fmt.Fprintf(t, "%s\t%d\n", table.Name, table.Rows)
	}
	if err := t.Flush(); err != nil {
		return err
	}
	for _, what := range copied.Omitted {
		fmt.Fprintln(out, "not copied:", printable.Lines(what))
	}
	_, err = fmt.Fprintf(out, "copied %d rows from %s to %s in %.1f s, and compared all of them\n",
		copied.Rows, from.shown, to.shown, time.Since(began).Seconds())
	return err
}

// reserve locks the directories of SQLite files as a daemon would, so that none runs on them before release is
// called. It creates the target's file, which only its owner may read.
func reserve(from, to store) (release func() error, err error) {
	var unlocks []func() error
	unlockAll := func() (err error) {
		for _, unlock := range unlocks {
			err = errors.Join(err, unlock())
		}
		return err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, unlockAll())
		}
	}()
	if from.file != "" {
		if _, err := os.Stat(from.file); errors.Is(err, fs.ErrNotExist) {
			return nil, fmt.Errorf("source: there is no database at %s", from.shown)
		}
		unlock, err := daemon.Lock(filepath.Dir(from.file))
		if err != nil {
			return nil, fmt.Errorf("source: %w: stop the daemon first", err)
		}
		unlocks = append(unlocks, unlock)
	}
	if to.file == "" {
		return unlockAll, nil
	}
	dir := filepath.Dir(to.file)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fmt.Errorf("target: %w", err)
	}
	if from.file == "" || !sameFile(dir, filepath.Dir(from.file)) {
		unlock, err := daemon.Lock(dir)
		if err != nil {
			return nil, fmt.Errorf("target: %w", err)
		}
		unlocks = append(unlocks, unlock)
	}
	isNew := !disk.Exists(to.file)
	f, err := os.OpenFile(to.file, os.O_RDONLY|os.O_CREATE, 0o600)
	if err != nil {
		return nil, fmt.Errorf("target: %w", err)
	}
	if isNew {
		disk.Inherit(to.file)
	}
	return unlockAll, f.Close()
}

func sameFile(a, b string) bool {
	one, errOne := os.Stat(a)
	other, errOther := os.Stat(b)
	return errOne == nil && errOther == nil && os.SameFile(one, other)
}

// progressPrinter prints a line when the copy or the comparison begins, and then one a second.
func progressPrinter(w io.Writer) func(sqldb.CopyProgress) {
	var last time.Time
	comparing := false
	return func(p sqldb.CopyProgress) {
		if p.Comparing == comparing && time.Since(last) < time.Second {
			return
		}
		last, comparing = time.Now(), p.Comparing
		verb := map[bool]string{false: "copying", true: "comparing"}[comparing]
		fmt.Fprintf(w, "%s %s: %d of %d rows (%d %%)\n", verb, p.Table, p.Done, p.Total, 100*p.Done/max(p.Total, 1))
	}
}
