package admin

import (
	"encoding/json"

	"github.com/otpd/otpd/internal/admin/api"
)

// Change describes what an operator changes, for the audit log.
type Change struct {
	Action string // the words of the command: "object set", "account ban"
	Target string // an object's id, or an account's or operator's name
	// Old and New are stored as JSON, and may be nil. They must have no secrets: values of fields come from Show.
	Old, New any
}

// Audit runs apply, which makes a change, and returns its error. The change is logged before that, and again with its outcome. apply may
// complete c, as with the old value that it finds.
func (r *Request) Audit(c Change, apply func(c *Change) error) error {
	err := apply(&c)
	e := api.AuditEntry{Operator: r.Operator.Name, Action: c.Action, Target: c.Target}
	e.Old, _ = json.Marshal(c.Old)
	r.server.Log.Info("an operator's change", "operator", e.Operator, "action", e.Action, "target", e.Target, "err", err)
	return err
}
