package sqldb

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// AuditEntry is a row of the audit log.
type AuditEntry struct {
	ID                                string // the order of the ids is that of the log
	Time                              time.Time
	Operator, Address, Action, Target string
	Old, New                          string // JSON, or empty
	Outcome, Error                    string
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
	return err
}

// AuditFilter selects entries of the audit log. Empty members select all.
type AuditFilter struct {
	Operator, Action, Target string
	Before                   string // an id
	Limit                    int
	Size                     int // characters of old and new values after which no entry is added; 0: no limit
}

// Audit returns entries of the audit log, the newest first, and whether older ones follow these.
func (b *Backend) Audit(ctx context.Context, f AuditFilter) (all []AuditEntry, more bool, err error) {
	where, args := "1 = 1", []any{}
	for _, c := range [][2]string{{"operator =", f.Operator}, {"action =", f.Action}, {"target =", f.Target}, {"id <", f.Before}} {
		if c[1] != "" {
			args = append(args, storable(c[1]))
			where += fmt.Sprintf(" AND %s $%d", c[0], len(args))
		}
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
	rows, err := b.admin(ctx, reading, fmt.Sprintf(query, auditColumns, where, n), append(args, sizes[0][0])...)
	for _, r := range rows {
		at, _ := asTime(r[1]) // it is only shown
		all = append(all, AuditEntry{r[0], at, r[2], r[3], r[4], r[5], r[6], r[7], r[8], r[9]})
	}
	return all, len(all) > 0 && n < len(sizes), err
}
