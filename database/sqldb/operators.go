package sqldb

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/internal/stored/record"
)

// adminTables has the logins and the audit log of the admin API. The tables are created on first use,
// so they are no part of a format. Times are text of a fixed length in UTC, which both engines compare alike.
var adminTables = []string{
	`CREATE TABLE otpd_operator (name text PRIMARY KEY NOT NULL, role text NOT NULL, hash text NOT NULL, created text NOT NULL)`,
	`CREATE TABLE otpd_login (token text PRIMARY KEY NOT NULL, operator text NOT NULL, stamp text NOT NULL, expires text NOT NULL)`,
	`CREATE TABLE otpd_audit (id text PRIMARY KEY NOT NULL, time text NOT NULL, operator text NOT NULL, address text NOT NULL, action text NOT NULL,
		target text NOT NULL, old_value text NOT NULL, new_value text NOT NULL, outcome text NOT NULL, error text NOT NULL)`,
	`CREATE INDEX otpd_audit_target ON otpd_audit (target, id)`,
}

func timeText(t time.Time) string { return t.UTC().Format("2006-01-02T15:04:05.000Z") }

// MakeAdminTables creates the tables of the admin API, unless they exist.
func (b *Backend) MakeAdminTables(ctx context.Context) error {
	if b.hasAdminTables.Load() {
		return nil
	}
	exist := func(tx transaction) (bool, error) {
		have, err := b.readCatalog(ctx, tx)
		return err == nil && have.columns["otpd_audit"] != nil, err
	}
	there, err := read(ctx, b, "look for the tables of the admin API", exist)
	if err == nil && !there {
		err = b.change(ctx, func(tx transaction) error {
			if err := b.lockSchema(ctx, tx); err != nil {
				return err
			}
			if there, err := exist(tx); there || err != nil { // another daemon may have been faster
				return err
			}
			return b.define(ctx, tx, adminTables)
		})
	}
	if errors.Is(err, database.ErrDenied) && !errors.Is(err, database.ErrReadOnly) {
		return fmt.Errorf("database: the tables for operators and the audit log are missing: run otpd migrate up as the owner of the tables: %w", err)
	}
	b.hasAdminTables.Store(err == nil)
	return err
}

var parameter = regexp.MustCompile(`\$\d+`)

// admin runs one statement on the tables of the admin API, whose parameters and columns are all text.
func (b *Backend) admin(ctx context.Context, mode mode, text string, args ...any) (all [][]string, err error) {
	if err := b.MakeAdminTables(ctx); err != nil {
		return nil, err
	}
	if !b.isPostgres() {
		text = parameter.ReplaceAllStringFunc(text, func(p string) string { return "?" + p[1:] })
	}
	var rows []sqlRow
	err = b.engine.transact(ctx, mode, func(tx transaction) (err error) {
		rows, err = tx.query(ctx, statement{text, args})
		return err
	})
	if err != nil {
		b.hasAdminTables.Store(false) // a backup without them may have been restored
		return nil, fmt.Errorf("database: %w", ownTables(err))
	}
	for _, row := range rows {
		texts := make([]string, len(row))
		for i, v := range row {
			texts[i] = fmt.Sprint(v)
		}
		all = append(all, texts)
	}
	return all, nil
}

// Operator is somebody who may log in to the admin API.
type Operator struct {
	Name, Role string
	Hash       string // of the password
	Created    time.Time
}

const operatorColumns = "name, role, hash, created"

func operatorOf(row []string) Operator {
	created, _ := asTime(row[3]) // it is only shown
	return Operator{row[0], row[1], row[2], created}
}

// oneOperator returns the row of a statement, or missing if it has none.
func (b *Backend) oneOperator(ctx context.Context, mode mode, missing error, text string, args ...any) (Operator, error) {
	rows, err := b.admin(ctx, mode, text, args...)
	if err != nil {
		return Operator{}, err
	}
	if len(rows) == 0 {
		return Operator{}, missing
	}
	return operatorOf(rows[0]), nil
}

// Operators returns all operators by name.
func (b *Backend) Operators(ctx context.Context) (all []Operator, err error) {
	rows, err := b.admin(ctx, reading, "SELECT "+operatorColumns+" FROM otpd_operator ORDER BY name")
	for _, row := range rows {
		all = append(all, operatorOf(row))
	}
	return all, err
}

// Operator returns an operator, or database.ErrNotFound.
func (b *Backend) Operator(ctx context.Context, name string) (Operator, error) {
	return b.oneOperator(ctx, reading, database.ErrNotFound, "SELECT "+operatorColumns+" FROM otpd_operator WHERE name = $1", name)
}

// AddOperator stores a new operator, or returns database.ErrExists.
func (b *Backend) AddOperator(ctx context.Context, o Operator) (Operator, error) {
	return b.oneOperator(ctx, writing, database.ErrExists, "INSERT INTO otpd_operator ("+operatorColumns+") VALUES ($1, $2, $3, $4) ON CONFLICT DO NOTHING RETURNING "+operatorColumns,
		o.Name, o.Role, o.Hash, timeText(o.Created))
}

// ChangeOperator stores the role and the hash of o, each unless it is empty. It returns the result, or database.ErrNotFound.
func (b *Backend) ChangeOperator(ctx context.Context, o Operator) (Operator, error) {
	return b.oneOperator(ctx, writing, database.ErrNotFound,
		"UPDATE otpd_operator SET role = coalesce(nullif($2, ''), role), hash = coalesce(nullif($3, ''), hash) WHERE name = $1 RETURNING "+operatorColumns, o.Name, o.Role, o.Hash)
}

// RemoveOperator removes an operator, or returns database.ErrNotFound.
func (b *Backend) RemoveOperator(ctx context.Context, name string) (Operator, error) {
	return b.oneOperator(ctx, writing, database.ErrNotFound, "DELETE FROM otpd_operator WHERE name = $1 RETURNING "+operatorColumns, name)
}

// Login is the session of an operator.
type Login struct {
	Token    string // a hash of the token
	Operator Operator
	Stamp    string // stands for the password that was used
	Expires  time.Time
}

// AddLogin stores a login, and removes those that have expired.
func (b *Backend) AddLogin(ctx context.Context, l Login, now time.Time) error {
	if _, err := b.admin(ctx, writing, "DELETE FROM otpd_login WHERE expires < $1", timeText(now)); err != nil {
		return err
	}
	_, err := b.admin(ctx, writing, "INSERT INTO otpd_login (token, operator, stamp, expires) VALUES ($1, $2, $3, $4)", l.Token, l.Operator.Name, l.Stamp, timeText(l.Expires))
	return err
}

// Login returns a login with its operator as that is now, or database.ErrNotFound. It may have expired.
func (b *Backend) Login(ctx context.Context, token string) (Login, error) {
	rows, err := b.admin(ctx, reading, "SELECT "+operatorColumns+", stamp, expires FROM otpd_login JOIN otpd_operator ON name = operator WHERE token = $1", token)
	if err != nil {
		return Login{}, err
	}
	if len(rows) == 0 {
		return Login{}, database.ErrNotFound
	}
	expires, _ := asTime(rows[0][5]) // the zero time has passed
	return Login{token, operatorOf(rows[0]), rows[0][4], expires}, nil
}

// RemoveLogin removes a login, if it exists.
func (b *Backend) RemoveLogin(ctx context.Context, token string) error {
	_, err := b.admin(ctx, writing, "DELETE FROM otpd_login WHERE token = $1", token)
	return err
}

// AuditEntry is a row of the audit log.
type AuditEntry struct {
	ID                                string // the order of the ids is that of the log
	Time                              time.Time
	Operator, Address, Action, Target string
	Old, New                          string // JSON, or empty
	Outcome, Error                    string

	Filing record.Filing // Audit returns only its class, and only in a search for a player
}

const auditColumns = "id, time, operator, address, action, target, old_value, new_value, outcome, error"

// storable replaces what PostgreSQL refuses in a text. Players choose parts of targets and errors, and must not be able to block the log.
func storable(text string) string {
	return strings.ReplaceAll(strings.ToValidUTF8(text, "\ufffd"), "\x00", "\ufffd")
}

// WriteAudit adds an entry to the audit log, or completes the one with its id.
func (b *Backend) WriteAudit(ctx context.Context, e AuditEntry) error {
	var args []any
	for _, text := range []string{e.ID, timeText(e.Time), e.Operator, e.Address, e.Action, e.Target, e.Old, e.New, e.Outcome, e.Error} {
		args = append(args, storable(text))
	}
	_, err := b.admin(ctx, writing, "INSERT INTO otpd_audit ("+auditColumns+`) VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10) ON CONFLICT (id) DO UPDATE SET
		target = excluded.target, old_value = excluded.old_value, new_value = excluded.new_value, outcome = excluded.outcome, error = excluded.error`, args...)
	if err != nil {
		return err
	}
	return records{b}.file(ctx, e)
}

// AuditFilter selects entries of the audit log. Empty members select all.
type AuditFilter struct {
	Operator, Action, Target string
	Before                   string // an id
	Limit                    int
	Size                     int    // characters of old and new values after which no entry is added; 0: no limit
	NewPrefix                string // how the new value begins, in ASCII

	Player record.Search // selects entries in addition to those of Target
}

// Audit returns entries of the audit log, the newest first, and whether older ones follow these.
func (b *Backend) Audit(ctx context.Context, f AuditFilter) (all []AuditEntry, more bool, err error) {
	scope, err := records{b}.scope(ctx, f)
	if err != nil {
		return nil, false, err
	}

	where, args := scope.where, scope.args
	for _, c := range [][2]string{{"operator =", f.Operator}, {"action =", f.Action}, {"id <", f.Before}} {
		if c[1] != "" {
			args = append(args, storable(c[1]))
			where += fmt.Sprintf(" AND %s $%d", c[0], len(args))
		}
	}
	if f.NewPrefix != "" {
		args = append(args, f.NewPrefix)
		where += fmt.Sprintf(" AND substr(new_value, 1, %d) = $%d", len(f.NewPrefix), len(args))
	}
	// An entry can have megabytes, so the sizes are read first.
	const query = "SELECT %s FROM otpd_audit WHERE %s ORDER BY id DESC LIMIT %d"
	sizes, err := b.admin(ctx, reading, fmt.Sprintf(query, "id, length(old_value) + length(new_value)", where, f.Limit+1), args...)
	if err != nil || len(sizes) == 0 {
		return nil, false, err
	}
	n := 0
	for total := 0; n < min(len(sizes), f.Limit) && (f.Size == 0 || total < f.Size); n++ {
		size, _ := strconv.Atoi(sizes[n][1]) // it is a number
		total += size
	}
	where += fmt.Sprintf(" AND id <= $%d", len(args)+1)
	columns := auditColumns + ", " + scope.class
	rows, err := b.admin(ctx, reading, fmt.Sprintf(query, columns, where, n), append(args, sizes[0][0])...)
	for _, r := range rows {
		at, _ := asTime(r[1]) // it is only shown
		filing := record.Filing{Class: r[10]}
		all = append(all, AuditEntry{r[0], at, r[2], r[3], r[4], r[5], r[6], r[7], r[8], r[9], filing})
	}
	return all, len(all) > 0 && n < len(sizes), err
}
