package sqldb

import (
	"context"
	"fmt"

	"github.com/otpd/otpd/internal/stored/record"
)

// Entries of the audit log are filed under accounts in otpd_record, so that otpd_audit keeps the columns that earlier
// releases know. A daemon that may not make or use that table still has an audit log, and searches it by name.

// byAccountName is the condition for entries about the account that has had the name $2 since the time $3. An operator
// or a daemon may have the same name.
const byAccountName = `target = $2 AND target <> '' AND time >= $3
	AND (action LIKE 'account %' OR action IN ('kick', 'say'))`

// file puts an entry under its account, if it has one.
func (r records) file(ctx context.Context, e AuditEntry) error {
	if e.Filing.Account.IsZero() {
		return nil
	}

	_, err := r.insert(ctx, "VALUES ($1, $2, 'entry', '', '', $3) ON CONFLICT DO NOTHING",
		e.ID, accountText(e.Filing.Account), e.Filing.Class)
	if lacksPrivilege(err) {
		return nil
	}
	return err
}

func (r records) Adopt(ctx context.Context, of record.Search) error {
	const named = "SELECT id, $1, 'entry', '', '', '' FROM otpd_audit WHERE " + byAccountName
	_, err := r.insert(ctx, named+" ON CONFLICT DO NOTHING", searchArgs(of)...)
	if lacksPrivilege(err) {
		return nil
	}
	return err
}

func searchArgs(of record.Search) []any {
	return []any{accountText(of.Account), storable(of.Name), timeText(of.Created)}
}

// auditScope is the part of a query of the audit log that depends on its target and its player.
type auditScope struct {
	where string
	args  []any
	class string // the expression for Filing.Class
}

// scope selects the entries that have the filter's target or are about its player.
func (r records) scope(ctx context.Context, f AuditFilter) (auditScope, error) {
	switch {
	case !f.Player.Account.IsZero():
	case f.Target != "":
		return auditScope{"target = $1", []any{storable(f.Target)}, "''"}, nil
	default:
		return auditScope{"1 = 1", nil, "''"}, nil
	}

	filed, err := r.query(ctx, reading, "SELECT id FROM otpd_record LIMIT 1")
	if err != nil && !lacksPrivilege(err) {
		return auditScope{}, err
	}

	s := auditScope{args: searchArgs(f.Player), class: "''"}
	ids := "SELECT id FROM otpd_audit WHERE target = $1 UNION ALL SELECT id FROM otpd_audit n WHERE " + byAccountName
	if len(filed) > 0 {
		ids += ` AND NOT EXISTS (SELECT 1 FROM otpd_record r WHERE r.id = n.id)
			UNION ALL SELECT id FROM otpd_record WHERE account = $1 AND kind = 'entry'`
		s.class = "coalesce((SELECT detail FROM otpd_record r WHERE r.id = otpd_audit.id), '')"
	}
	if f.Target != "" {
		ids += " UNION ALL SELECT id FROM otpd_audit WHERE target = $4"
		s.args = append(s.args, storable(f.Target))
	}

	s.where = fmt.Sprintf("id IN (%s)", ids)
	if f.Target != "" && f.Target != f.Player.Account.String() { // calls, which may only read, need a search by id
		s.where += " AND (action <> 'object call' OR target = $4)"
	}
	if f.Player.OnlyChanges {
		s.where += ` AND outcome <> 'refused'
			AND action NOT IN ('account export', 'account note', 'ledger search', 'object unload')`
	}
	return s, nil
}
