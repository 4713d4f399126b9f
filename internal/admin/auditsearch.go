package admin

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/operator/api"
)

// auditSearch finds the entries of the audit log whose operator, action and target contain some texts, in any case.
type auditSearch struct {
	r                        *Request
	operator, action, target string
	names                    map[do.ID]api.ObjectRef // of the targets that are ids
}

// searchAudit returns a page of entries with the names of their targets. No index has parts of texts, so the page ends
// after ScanTime, however short it is.
func (r *Request) searchAudit(filter sqldb.AuditFilter) (api.AuditLog, error) {
	search := auditSearch{r: r, operator: filter.Operator, action: filter.Action, names: map[do.ID]api.ObjectRef{}}
	filter.Operator, filter.Action = "", ""
	if filter.Player.Account.IsZero() { // the index finds a whole name or id
		search.target, filter.Target = r.Param("target"), ""
	}

	limit, size := filter.Limit, 0
	if search.operator+search.action+search.target != "" {
		filter.Limit = maxPage
	}

	var page api.AuditLog
	for end := time.Now().Add(ScanTime); ; {
		rows, more, err := r.Server.Database.Audit(r.Context(), filter)
		if err != nil || len(rows) == 0 {
			return page, err
		}

		filter.Before = rows[len(rows)-1].ID
		for _, e := range search.matching(rows) {
			if len(page.Entries) == limit || size >= MaxPageBytes {
				page.Next = page.Entries[len(page.Entries)-1].ID.String()
				return page, nil
			}
			page.Entries = append(page.Entries, e)
			size += len(e.Old) + len(e.New)
		}

		if !more {
			return page, nil
		}
		if len(page.Entries) == limit || time.Now().After(end) {
			page.Next = filter.Before
			return page, nil
		}
	}
}

func (s *auditSearch) matching(rows []sqldb.AuditEntry) (found []api.AuditEntry) {
	rows = slices.DeleteFunc(rows, func(e sqldb.AuditEntry) bool {
		return !containsFold(e.Operator, s.operator) || !containsFold(e.Action, s.action)
	})
	s.nameTargets(rows)

	for _, e := range rows {
		shown := showAuditEntry(e)
		if id, err := do.ParseID(e.Target); err == nil {
			shown.Name = s.names[id].Name
		}
		if containsFold(e.Target, s.target) || containsFold(shown.Name, s.target) {
			found = append(found, shown)
		}
	}
	return found
}

// nameTargets looks up the present names. The log has none, because it outlasts deleted players.
func (s *auditSearch) nameTargets(rows []sqldb.AuditEntry) {
	schema, err := s.r.Server.Schema(s.r.Context())
	if err != nil { // the ids will do
		return
	}

	unknown := map[do.ID]api.ObjectRef{}
	for _, e := range rows {
		id, err := do.ParseID(e.Target)
		if _, known := s.names[id]; err == nil && !known && !id.IsZero() {
			unknown[id] = api.ObjectRef{ID: id, Class: "?"} // with a class, NameRows does not search the ledger
		}
	}

	s.r.NameRows(schema, unknown)
	maps.Copy(s.names, unknown)
}

func containsFold(text, part string) bool {
	return strings.Contains(strings.ToLower(text), strings.ToLower(strings.TrimSpace(part)))
}
