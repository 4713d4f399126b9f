package history

import (
	"cmp"
	"encoding/hex"
	"encoding/json"
	"strconv"
	"strings"
	"sync"

	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/admin"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/rules/secret"
	"github.com/otpd/otpd/internal/stored/ledger"
)

// The ledger stores no names of players or objects. They are looked up when entries are shown, so they are the present
// ones, and go with their rows.

// showEntry returns an entry without names.
func showEntry(schema *do.Schema, e *ledger.Entry) api.LedgerEntry {
	shown := api.LedgerEntry{Change: api.Change{
		ID: hex.EncodeToString(e.ID[:]), Time: e.Time(), Kind: string(e.Kind), Cause: strconv.FormatUint(e.Tx, 36),
		Object: e.Object.String(), Class: e.Class, Location: admin.UnlessZero(e.At),
		Field: e.Field, Key: e.Key, Old: storedJSON(e.Old), New: storedJSON(e.New), Merged: e.Merged,
		By: api.Author{Kind: "server", Handler: e.By.Handler, Account: admin.UnlessZero(e.By.Account)},
	}}

	hideSecret(schema, &shown.Change)
	if e.Field != "" && shown.Hidden == "" {
		shown.Amount = e.Amount
	}
	for _, id := range e.Others {
		shown.Others = append(shown.Others, api.ObjectRef{ID: id})
	}

	switch by := &shown.By; {
	case e.By.Operator != "":
		by.Kind, by.ID = "operator", e.By.Operator
	case e.By.Handler != "":
		by.Kind, by.Caller = "ai", admin.UnlessZero(e.By.Caller)
	case !e.By.Account.IsZero():
		by.Kind = "session"
	case !e.By.Caller.IsZero():
		by.Kind, by.ID = e.By.Caller.Kind.String(), e.By.Caller.ID.String()
	}
	return shown
}

// storedJSON returns a value of an entry, or nil if there is none.
func storedJSON(text string) json.RawMessage {
	if value := json.RawMessage(text); json.Valid(value) {
		return value
	}
	return nil
}

// hideSecret removes the values of a stored change if its field is secret now. It need not have been then.
func hideSecret(schema *do.Schema, c *api.Change) {
	if c.Field != "" && secret.Became(schema, c.Class, c.Field) {
		c.Key, c.Old, c.New, c.Hidden = nil, nil, nil, api.Secret
	}
}

// authorText says who has caused an entry. caller may be empty.
func authorText(e *ledger.Entry, caller string) string {
	switch {
	case e.By.Handler != "" && caller != "":
		return e.By.Handler + ", called by " + caller
	case e.Merged:
		return cmp.Or(e.By.Handler, caller, "several")
	}
	return cmp.Or(e.By.Handler, caller, "unknown")
}

// deliveryText says which message has caused an entry, and who has sent it.
func deliveryText(e *ledger.Entry, sender api.ObjectRef, by api.Author) string {
	var senders []string
	if !sender.ID.IsZero() {
		text := strings.TrimSpace(sender.Class + " " + sender.ID.String())
		if sender.Name != "" {
			text += " " + strconv.Quote(sender.Name)
		}
		senders = append(senders, text)
	}
	if by.Account != "" {
		senders = append(senders, "player "+cmp.Or(by.Name, by.Account))
	}

	if len(senders) == 0 {
		return e.By.Handler
	}
	return e.By.Handler + ", sent by " + strings.Join(senders, " for ")
}

// showEntries returns entries with the names that can be found in time.
func showEntries(r *admin.Request, schema *do.Schema, entries []ledger.Entry) []api.LedgerEntry {
	shown := make([]api.LedgerEntry, len(entries))
	refs := map[do.ID]api.ObjectRef{}
	for i := range entries {
		e := &entries[i]
		shown[i] = showEntry(schema, e)
		refs[e.Object] = api.ObjectRef{ID: e.Object, Class: e.Class}
		for _, id := range e.Others {
			refs[id] = cmp.Or(refs[id], api.ObjectRef{ID: id})
		}
		if id := e.Sender(); !id.IsZero() {
			refs[id] = cmp.Or(refs[id], api.ObjectRef{ID: id})
		}
	}

	r.NameRows(schema, refs)
	admin.NameAll(r.Context(), r.Server, shown, func(e *api.LedgerEntry) (string, *string) {
		return e.By.Account, &e.By.Name
	})
	operators := sync.OnceValue(func() map[admin.OperatorMark]string { return operatorsByMark(r) })

	for i := range shown {
		e, s := &entries[i], &shown[i]
		s.Name = refs[e.Object].Name
		for j, id := range e.Others {
			s.Others[j] = refs[id]
		}

		caller := admin.UnlessZero(e.By.Caller)
		switch {
		case e.By.Operator != "":
			caller = "operator " + e.By.Operator
		case admin.IsOperator(e.By.Caller):
			caller = "operator " + cmp.Or(operators()[admin.OperatorMark(e.By.Caller.ID[admin.MarkAt:])], "(removed)")
		case s.By.Account != "":
			caller = "player " + cmp.Or(s.By.Name, s.By.Account)
		}
		s.By.Text = authorText(e, caller)
		if e.IsDelivery() {
			s.By.Text = deliveryText(e, refs[e.Sender()], s.By)
		}
	}
	return shown
}

func operatorsByMark(r *admin.Request) map[admin.OperatorMark]string {
	operators, _ := r.Server.Database.Operators(r.Context()) // the audit log has the call in any case

	names := map[admin.OperatorMark]string{}
	for _, o := range append(operators, sqldb.Operator{Name: "(key)"}, sqldb.Operator{Name: "(link)"}) {
		names[admin.MarkOf(o.Name)] = o.Name
	}
	return names
}
