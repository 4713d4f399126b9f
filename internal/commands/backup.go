package commands

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/daemon/backup"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/operator/belongings"
	"github.com/otpd/otpd/internal/sys/textfile"
	"github.com/otpd/otpd/internal/sys/userfile"
	"github.com/otpd/otpd/wire"
)

// The command reads a backup itself, and sends the daemon only one player's rows. So the backup can be on the
// operator's machine, and no request makes a daemon open a file or an address.

// backupAddress returns the address of the database that --from names. It is empty if that may be an export.
func backupAddress(from string) (string, error) {
	scheme, _, _ := strings.Cut(from, ":")
	switch {
	case scheme == "postgres" || scheme == "postgresql" || scheme == "sqlite":
		return from, nil
	case strings.Contains(from, "://") || strings.Contains(from, "password="): // an error must not quote it
		return "", usageError("--from takes an export, an SQLite file, a data directory or a postgres:// URL")
	}

	info, err := os.Stat(from)
	switch {
	case err != nil:
		return "", err
	case info.IsDir():
		return "sqlite:" + filepath.Join(from, daemon.DatabaseFile), nil
	case !info.Mode().IsRegular(): // a pipe can be read only once
		return "", nil
	}

	file, err := os.Open(from)
	if err != nil {
		return "", err
	}
	defer func() { _ = file.Close() }()
	head, err := io.ReadAll(io.LimitReader(file, 16))
	if string(head) == "SQLite format 3\x00" {
		return "sqlite:" + from, nil
	}

	if bytes.HasPrefix(head, []byte("PGDMP")) {
		return "", fmt.Errorf("%s is a dump of PostgreSQL: load it into a new database with pg_restore, "+
			"and pass that one's URL", from)
	}
	if what := backup.Misfit(head); what != "" {
		return "", fmt.Errorf("%s is %s", from, what)
	}
	return "", err
}

// readExport reads a file that otpd account export has printed.
func readExport(path string) (export api.AccountExport, err error) {
	text, err := textfile.Read(path, userfile.Export)
	switch {
	case err != nil:
		return export, err
	case len(bytes.TrimSpace(text)) == 0:
		return export, fmt.Errorf("%s is empty", path)
	case bytes.TrimSpace(text)[0] != '{':
		return export, fmt.Errorf("%s is neither an SQLite database nor an export, which begins with {", path)
	case textfile.IsLegacy(text):
		return export, fmt.Errorf("%s: %s", path, textfile.SaveAsUTF8)
	}

	err = json.Unmarshal(text, &export)
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
		line := 1 + bytes.Count(text[:syntax.Offset], []byte("\n"))
		return export, fmt.Errorf("%s:%d: the export is damaged: %w", path, line, err)
	}
	if err != nil {
		return export, fmt.Errorf("%s is no export of an account: %w", path, err)
	}
	if export.Account.ID == "" || export.Objects == nil {
		return export, fmt.Errorf(`%s is no export of an account: it lacks "account" or "objects"`, path)
	}
	return export, nil
}

var errNotInBackup = errors.New("no account has that name or id")

// accountFinder returns the account of a player in a backup, or nil.
type accountFinder func(w *belongings.World, player string) (*belongings.Row, error)

// byAnyName is the accountFinder that also takes the name of a character.
func byAnyName(w *belongings.World, player string) (*belongings.Row, error) {
	account, err := w.FindSoleAccount(player)
	if account != nil || err != nil {
		return account, err
	}
	return w.FindByCharacter(player)
}

// unlessNamesake returns the accountFinder for the id of the player who has a name now. It fails if that name is
// somebody else's in the backup.
func unlessNamesake(name string) accountFinder {
	return func(w *belongings.World, id string) (*belongings.Row, error) {
		earlier, err := w.FindByCharacter(name)
		if err != nil {
			return nil, err
		}

		account, err := w.FindAccount(id)
		switch {
		case err != nil || earlier == nil:
			return account, err
		case account == nil:
			return nil, fmt.Errorf("%w: for the player whose character had that name then, use %s",
				errNotInBackup, earlier.ID)
		case account.ID != earlier.ID:
			return nil, fmt.Errorf("%q leads to several players, so use the id of one: %s had that name then, "+
				"and %s has it now", name, earlier.ID, id)
		}
		return account, nil
	}
}

// exportFromBackup reads one account from a backup. with is as for belongings.World.Collect.
func exportFromBackup(
	ctx context.Context, address, player string, find accountFinder, with []string, secrets bool,
) (export api.AccountExport, err error) {
	defer func() {
		if err != nil {
			err = fmt.Errorf("read %q from the backup: %w", player, err)
		}
	}()

	db, schema, err := sqldb.OpenBackup(ctx, address)
	if err != nil {
		return export, err
	}
	defer func() { _ = db.Close() }() // it has written nothing

	w := backupWorld(ctx, db, schema)
	account, err := find(w, player)
	if err != nil {
		return export, err
	}
	if account == nil {
		return export, errNotInBackup
	}

	set, err := w.Collect(account.ID, with)
	if err != nil {
		return export, err
	}
	export = w.Export(account, set, time.Now(), secrets)
	export.Messages, err = w.MessagesOf(account.ID, belongings.IDs(set.Rows))
	if err != nil {
		return export, err
	}
	if !secrets { // with them it is for a restore
		export.Receipts, err = w.ReceiptsOf(account.ID, set)
		if err != nil {
			return export, err
		}
		export.Scores, err = w.ScoresOf(account.ID, set)
		if err != nil {
			return export, err
		}
	}
	export.Stored.Omitted, err = w.Omitted(account.ID, set)
	return export, err
}

func backupWorld(ctx context.Context, db *sqldb.Backend, schema *do.Schema) *belongings.World {
	return &belongings.World{Schema: schema, Ask: func(_ do.Channel, build func(uint32) wire.Body) (wire.Body, error) {
		return answerFromBackup(ctx, db, schema, build(0))
	}}
}

// answerFromBackup stands in for the database role, for the questions of package belongings.
func answerFromBackup(ctx context.Context, db *sqldb.Backend, s *do.Schema, question wire.Body) (wire.Body, error) {
	var op database.Op
	switch q := question.(type) {
	case *wire.DBGet:
		op = database.Op{Kind: database.OpGet, ID: q.DO}
	case *wire.DBList:
		op = database.Op{Kind: database.OpList, Class: s.ByNumber(q.Class), After: q.After, Limit: int(q.Limit)}
	case *wire.DBFind:
		op = database.Op{
			Kind: database.OpFind, Class: s.ByNumber(q.Class), After: q.After, Limit: int(q.Limit),
			Field: q.Field, Value: q.Value,
		}
	case *wire.DBSelect:
		op = database.Op{
			Kind: database.OpSelect, Class: s.ByNumber(q.Class), After: q.After, Limit: int(q.Limit),
			Order: &database.Order{Field: q.Order[0].Field, Value: q.Order[0].Value},
		}
	default:
		return nil, fmt.Errorf("a backup cannot answer %s", question.Type())
	}

	op.All = true
	results, err := db.Do(ctx, s, []database.Op{op})
	if err != nil {
		return nil, err
	}

	result := results[0]
	switch {
	case errors.Is(result.Err, database.ErrNotFound):
		return nil, wire.CodeNoObject
	case errors.Is(result.Err, database.ErrValue): // its text may quote a secret
		return nil, fmt.Errorf("a stored value of a %s does not fit its field: correct it by SQL", result.Class)
	case result.Err != nil:
		return nil, result.Err
	case op.Kind == database.OpGet:
		return &wire.DBObject{DO: op.ID, Class: result.Class.Number(), Row: result.Version, Fields: result.Fields}, nil
	}

	found := new(wire.DBFound)
	for _, row := range result.Rows {
		found.Objects = append(found.Objects, wire.DBObject{DO: row.ID, Row: row.Version, Fields: row.Fields})
	}
	return found, nil
}
