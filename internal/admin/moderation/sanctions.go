package moderation

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/admin"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/operator/when"
	"github.com/otpd/otpd/internal/stored/accountrow"
	"github.com/otpd/otpd/internal/stored/sanctions"
)

// keptMark begins the cursor of a list of bans that is done with the accounts, and reads the bans of deleted ones.
const keptMark = "deleted:"

// keepsLonger reports whether a request must not replace a ban or a mute by one that ends earlier.
func keepsLonger(r *admin.Request) (bool, error) {
	keep, err := strconv.ParseBool(cmp.Or(r.Param("keep_longer"), "false"))
	if err != nil {
		return false, admin.Errorf(http.StatusBadRequest, "keep_longer is true or false")
	}
	return keep, nil
}

// CheckShortening refuses to replace a ban by one that ends earlier, if the request has keep_longer. old may be nil.
func CheckShortening(r *admin.Request, name string, old *api.Ban, until time.Time) error {
	keep, err := keepsLonger(r)
	if err != nil {
		return err
	}
	if !keep || !shortens(old, until) {
		return nil
	}
	return errLonger(name, "banned", *termsOf(old))
}

// shortens reports whether a ban that lasts until some time would end before an older one. old may be nil.
func shortens(old *api.Ban, until time.Time) bool {
	return old != nil && !until.IsZero() && (old.Until == nil || old.Until.After(until))
}

// errLonger says that a player has a longer sanction. state is "banned" or "muted".
func errLonger(name, state string, old sqldb.Terms) error {
	return admin.Errorf(http.StatusConflict,
		"%s is already %s %s: to end that earlier, add --shorten, or check Shorten in the console",
		name, state, describeTerms(old))
}

func showSanction(id do.ID, terms sanctions.Terms) api.Sanction {
	shown := api.Sanction{ID: id.String(), Reason: terms.Reason}
	if !terms.Until.IsZero() {
		shown.Until = &terms.Until
	}
	return shown
}

// sanctionPage is one request for a page of bans or mutes.
type sanctionPage struct {
	api.SanctionList
	r     *admin.Request
	after do.ID
	limit int
}

func newSanctionPage(r *admin.Request, cursor string) (*sanctionPage, error) {
	limit, err := r.Int("limit", 100, 1, 1000)
	if err != nil {
		return nil, err
	}
	after, err := do.ParseID(cmp.Or(cursor, do.ID{}.String()))
	if err != nil {
		return nil, admin.CursorError()
	}
	return &sanctionPage{r: r, after: after, limit: limit}, nil
}

func (s *Service) bans(r *admin.Request) (any, error) {
	cursor, onlyKept := strings.CutPrefix(r.Param("after"), keptMark)
	p, err := newSanctionPage(r, cursor)
	if err != nil {
		return nil, err
	}

	if !onlyKept {
		if err := p.addBannedAccounts(r.Context()); err != nil {
			return nil, err
		}
		p.after = do.ID{}
	}
	if p.Next == "" {
		if err := p.addKeptBans(r.Context(), s); err != nil {
			return nil, err
		}
	}
	return p.withNames(r.Context())
}

// addBannedAccounts reads the roles of all accounts, because no index has them.
func (p *sanctionPage) addBannedAccounts(ctx context.Context) error {
	s := p.r.Server
	class, err := s.AccountClass(ctx)
	if err != nil {
		return err
	}

	const candidates = 5000 // more than a page, because bans that have ended are among them
	roles := class.FieldByName("Roles").Number
	onePass, cancel := context.WithTimeout(ctx, s.Patience)
	defer cancel()
	rows, err := s.Database.FindWord(onePass, class, roles, accountrow.Banned, p.after, candidates)
	if err != nil && onePass.Err() != nil {
		return p.scanForBans(ctx, class, roles)
	}

	for i, row := range rows {
		if room := p.addIfBanned(row); !room || i == candidates-1 {
			p.Next = row.ID.String()
			break
		}
	}
	return err
}

// scanForBans reads a part of a table that is too large for one pass.
func (p *sanctionPage) scanForBans(ctx context.Context, class *do.Class, roles fields.Number) error {
	scan := sqldb.TextScan{
		Class: class, Fields: []fields.Number{roles},
		Parts: []string{strconv.Quote(accountrow.Banned)}, After: p.after,
	}
	rest, err := p.r.Server.ScanText(ctx, scan, time.Now().Add(admin.ScanTime), p.addIfBanned)
	p.Next = admin.UnlessZero(rest)
	return err
}

// addIfBanned takes the roles of an account, and reports whether the page has room for more.
func (p *sanctionPage) addIfBanned(row sqldb.TextRow) (room bool) {
	var column []string
	_ = json.Unmarshal([]byte(row.Texts[0]), &column) // what is no list has no ban
	roles, ban := accountrow.ReadRoles(column, p.r.Server.Director.Now())
	if slices.Contains(roles, accountrow.Banned) {
		p.Sanctions = append(p.Sanctions, showSanction(row.ID, sanctions.Terms(ban)))
	}
	return len(p.Sanctions) < p.limit
}

func (p *sanctionPage) addKeptBans(ctx context.Context, s *Service) error {
	request := sanctions.Request{Op: sanctions.Bans, Account: p.after, Limit: p.limit - len(p.Sanctions)}
	kept, err := s.sanctions(ctx, request)
	if err != nil {
		return err
	}

	for _, e := range kept.Entries {
		shown := showSanction(e.Account, *e.Terms)
		shown.Deleted = true
		p.Sanctions = append(p.Sanctions, shown)
	}
	if !kept.Next.IsZero() {
		p.Next = keptMark + kept.Next.String()
	}
	return nil
}

func (s *Service) mutes(r *admin.Request) (any, error) {
	p, err := newSanctionPage(r, r.Param("after"))
	if err != nil {
		return nil, err
	}
	if err := s.refreshRestrictions(r.Context()); err != nil {
		return nil, err
	}

	mutes := s.enforced.Load().Mutes
	for _, id := range slices.SortedFunc(maps.Keys(mutes), do.ID.Compare) {
		if id.Compare(p.after) <= 0 || !lasts(mutes[id], s.Director.Now()) {
			continue
		}
		if len(p.Sanctions) == p.limit {
			p.Next = p.Sanctions[p.limit-1].ID
			break
		}
		p.Sanctions = append(p.Sanctions, showSanction(id, sanctions.Terms(mutes[id])))
	}
	return p.withNames(r.Context())
}

// withNames returns the page with the names of the accounts that exist.
func (p *sanctionPage) withNames(ctx context.Context) (api.SanctionList, error) {
	errs := make([]error, len(p.Sanctions))
	admin.InLanes(ctx, len(p.Sanctions), func(i int) {
		id, _ := do.ParseID(p.Sanctions[i].ID) // showSanction has written it
		a, err := p.r.Server.LoadAccount(ctx, id)
		p.Sanctions[i].Name = a.Name
		if err != nil && !admin.IsNotFound(err) && !admin.LacksAccounts(err) {
			errs[i] = err
		}
	})
	return p.SanctionList, cmp.Or(append(errs, ctx.Err())...)
}

// ParseTerm reads how long a ban lasts. It is 0 for one without an end.
func ParseTerm(text string) (time.Duration, error) {
	const most = 36500 // days
	if text == "forever" {
		return 0, nil
	}
	term, err := when.Duration(text)
	if err != nil || term <= 0 || term > most*24*time.Hour {
		return 0, admin.Errorf(http.StatusBadRequest,
			"%.60q is not how long a ban lasts: write 30m, 12h, 7d or forever", text)
	}
	return term, nil
}
