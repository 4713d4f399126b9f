package accounts

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/admin"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/operator/belongings"
)

// A ticket that is answered twice must not pay twice. So each restore looks for its objects in the audit log, among the
// restores of all accounts and zones: an object may have changed hands, and a house is in a zone, too.

// earlierRestore is a restore that has, or may have, changed objects of the present source.
type earlierRestore struct {
	what                    string  // says who has done it, and when
	objects                 []do.ID // only those of the present source
	sameAccount, sameSource bool
}

// readEarlier fills x.earlier. It must precede the restore's own entry. account is its present row, and may be nil.
func (x *restore) readEarlier(account *belongings.Row) error {
	inSource := map[do.ID]bool{}
	for _, s := range x.source.Objects {
		inSource[s.ID] = true
	}

	// A restore lifts its ban as it commits. If that is still there, the last attempts have changed nothing.
	unfinished := account != nil && belongings.HasLock(account)
	return x.eachRestore(func(e *sqldb.AuditEntry, logged restoreEntry) {
		earlier := earlierRestore{sameAccount: logged.Account == x.id.String(), sameSource: logged.Source == x.digest}
		done := e.Outcome == string(api.OutcomeDone)
		if earlier.sameAccount {
			unfinished = unfinished && !done && earlier.sameSource
			if unfinished {
				return
			}
		}

		verb := "may have"
		if done {
			verb = "has"
		}
		earlier.what = fmt.Sprintf("%s %s restored this already, at %s", e.Operator, verb, e.Time.Format(time.RFC3339))
		earlier.objects = slices.DeleteFunc(logged.ids(), func(id do.ID) bool { return !inSource[id] })
		if len(earlier.objects) > 0 {
			x.earlier = append(x.earlier, earlier)
		}
	})
}

// eachRestore visits the restores that were not refused, the newest of each kind first.
func (x *restore) eachRestore(visit func(*sqldb.AuditEntry, restoreEntry)) error {
	for _, action := range []string{restoreAction, restoreZonesAction, restoreObjectAction} {
		filter := sqldb.AuditFilter{Action: action, Limit: admin.UsualPage, Size: admin.MaxPageBytes}
		for {
			page, more, err := x.Server.Database.Audit(x.Context(), filter)
			if err != nil {
				return err
			}

			for i := range page {
				var logged restoreEntry
				err := json.Unmarshal([]byte(page[i].New), &logged)
				if err == nil && page[i].Outcome != string(api.OutcomeRefused) {
					visit(&page[i], logged)
				}
			}
			if !more {
				break
			}
			filter.Before = page[len(page)-1].ID
		}
	}
	return nil
}

// warnOfRepetition warns if a restore changes an object that an earlier one has changed. So a second run may take what
// the first one has left out, but not from another copy of the player, which may have the same goods in other objects.
func (x *restore) warnOfRepetition(report *api.Restoration) {
	changing := map[do.ID]bool{}
	for _, id := range x.logged(report).ids() {
		changing[id] = true
	}
	if len(changing) == 0 {
		return
	}

	for _, e := range x.earlier {
		otherCopy := e.sameAccount && !e.sameSource
		if !otherCopy && !slices.ContainsFunc(e.objects, func(id do.ID) bool { return changing[id] }) {
			continue
		}

		text := e.what + ": another restore doubles what has been given away since"
		if otherCopy && report.Deleted && x.Rename != "" { // player-data.md promises that this needs no --force
			report.Notes = append(report.Notes, text)
			continue
		}
		report.Warnings = append(report.Warnings, text)
		return
	}
}
