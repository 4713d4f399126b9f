package moderation

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/admin"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/operator/when"
	"github.com/otpd/otpd/uberdog/auth"
)

const (
	maxStaff       = 10_000
	maxMaintenance = 365 * 24 * time.Hour
	// staffTime is how long the search for the staff may take. It leaves the request time to store the result.
	staffTime = admin.RequestTime - 5*time.Second
)

// staffRoles are the roles in the game whose accounts may play during maintenance. The last has no other effect.
var staffRoles = []string{auth.RoleAdmin, auth.RoleModerator, "staff"}

func isStaff(roles []string) bool {
	return slices.ContainsFunc(roles, func(role string) bool { return slices.Contains(staffRoles, role) })
}

// maintenance answers from memory, since the database may be what is being maintained.
func (s *Service) maintenance(r *admin.Request) (any, error) {
	now := s.enforced.Load()
	return s.showMaintenance(r, now.Maintenance, now.Staff), nil
}

func (s *Service) showMaintenance(r *admin.Request, terms *sqldb.Terms, staff []do.ID) api.Maintenance {
	if terms == nil {
		return api.Maintenance{}
	}

	shown := api.Maintenance{On: true, Reason: terms.Reason, Until: &terms.Until}
	for _, id := range staff {
		shown.Staff = append(shown.Staff, api.AccountRef{ID: id.String()})
	}
	admin.NameAll(r.Context(), s.Server, shown.Staff, admin.AccountRefName)
	slices.SortStableFunc(shown.Staff, func(a, b api.AccountRef) int { return admin.CompareNames(a.Name, b.Name) })
	return shown
}

// loggedMaintenance returns what the audit log says of a maintenance.
func loggedMaintenance(terms *sqldb.Terms, players []string) *api.NewMaintenance {
	if terms == nil {
		return nil
	}
	return &api.NewMaintenance{Reason: terms.Reason, Until: terms.Until.Format(time.RFC3339), Players: players}
}

func parseMaintenance(asked api.NewMaintenance, now time.Time) (*sqldb.Terms, error) {
	if admin.IsBlank(asked.Reason) || len(asked.Reason) > admin.MaxReason {
		return nil, admin.Errorf(http.StatusBadRequest,
			"maintenance needs a reason of 1 to %d bytes, which players are told", admin.MaxReason)
	}

	until, err := when.Future(asked.Until, now.UTC())
	if err != nil {
		return nil, admin.Errorf(http.StatusBadRequest, "the end of the maintenance: %v", err)
	}
	if !until.After(now) || until.Sub(now) > maxMaintenance {
		return nil, admin.Errorf(http.StatusBadRequest, "the end of the maintenance must be within the next 365 days")
	}
	return &sqldb.Terms{Until: roundUp(until, time.Minute), Reason: asked.Reason}, nil
}

func (s *Service) startMaintenance(r *admin.Request) (any, error) {
	var asked api.NewMaintenance
	if err := r.Decode(&asked); err != nil {
		return nil, err
	}
	terms, err := parseMaintenance(asked, s.Director.Now())
	if err != nil {
		return nil, err
	}
	seen, err := SeenIn(r)
	if err != nil {
		return nil, err
	}
	if err := s.refreshRestrictions(r.Context()); err != nil {
		return nil, err
	}

	// A new end or reason must not throw out those who were let in by name.
	old := s.enforced.Load()
	var staff []do.ID
	if old.Maintenance != nil {
		staff = slices.Clone(old.Staff)
	}
	for _, text := range asked.Players {
		p, err := restricted(r, text)
		if err != nil {
			return nil, err
		}
		staff = append(staff, p.ID)
	}

	byRole, complete, err := s.findStaff(r.Context())
	if err != nil {
		return nil, fmt.Errorf("find the staff: %w", err)
	}
	staff = append(staff, byRole...)
	slices.SortFunc(staff, do.ID.Compare)
	staff = slices.Compact(staff)
	if len(staff) > maxStaff {
		return nil, admin.Errorf(http.StatusUnprocessableEntity, "more than %d accounts belong to the staff", maxStaff)
	}

	change := admin.Change{
		Action: "maintenance start", Target: admin.Everybody,
		Old: loggedMaintenance(old.Maintenance, nil), New: loggedMaintenance(terms, asked.Players),
	}
	silent, err := restrict(r, change, func(ctx context.Context) error {
		return s.Database.SetMaintenanceIf(ctx, terms, staff, func(stored *sqldb.Terms) error {
			if err := seen.check("the maintenance", stored); err != nil {
				return err
			}
			if sameTerms(stored, terms) && slices.Equal(old.Staff, staff) {
				return admin.ErrAlreadySo
			}
			return nil
		})
	})
	if err != nil {
		return nil, err
	}

	shown := s.showMaintenance(r, terms, staff)
	shown.Silent = silent
	if !complete {
		shown.Silent = append(shown.Silent, api.Silent{
			Name: "the database", Reason: "not all accounts were searched for staff: add the missing ones by name",
		})
	}
	return shown, nil
}

func (s *Service) endMaintenance(r *admin.Request) (any, error) {
	seen, err := SeenIn(r)
	if err != nil {
		return nil, err
	}
	if err := s.refreshRestrictions(r.Context()); err != nil {
		return nil, err
	}

	old := s.enforced.Load().Maintenance
	change := admin.Change{Action: "maintenance end", Target: admin.Everybody, Old: loggedMaintenance(old, nil)}
	silent, err := restrict(r, change, func(ctx context.Context) error {
		return s.Database.SetMaintenanceIf(ctx, nil, nil, func(stored *sqldb.Terms) error {
			if stored == nil {
				return admin.Errorf(http.StatusConflict, "there is no maintenance")
			}
			return seen.check("the maintenance", stored)
		})
	})
	return api.Maintenance{Silent: silent}, err
}

// findStaff returns the accounts that have one of staffRoles, as far as it gets in staffTime.
func (s *Service) findStaff(ctx context.Context) (staff []do.ID, complete bool, err error) {
	record, err := s.Database.Schema(ctx)
	if err != nil || record.Version == 0 {
		return nil, true, err
	}
	class, err := s.AccountClass(ctx)
	if admin.LacksAccounts(err) {
		return nil, true, nil
	}
	if err != nil {
		return nil, false, err
	}

	scan := sqldb.TextScan{Class: class, Fields: []fields.Number{class.FieldByName("Roles").Number}}
	for _, role := range staffRoles {
		scan.Parts = append(scan.Parts, strconv.Quote(role))
	}

	rest, err := s.ScanText(ctx, scan, time.Now().Add(staffTime), func(row sqldb.TextRow) bool {
		var roles []string
		if err := json.Unmarshal([]byte(row.Texts[0]), &roles); err == nil && isStaff(roles) {
			staff = append(staff, row.ID)
		}
		return len(staff) <= maxStaff
	})
	return staff, rest.IsZero(), err
}

// FollowRoles lets an account in or shuts it out, if its roles have changed during maintenance. touched are the roles
// that were given or taken.
func (s *Service) FollowRoles(r *admin.Request, account do.ID, touched, roles []string) error {
	if s.enforced.Load().Maintenance == nil || !isStaff(touched) {
		return nil
	}

	if err := s.Database.SetStaff(r.Context(), account, isStaff(roles)); err != nil {
		return admin.Errorf(http.StatusInternalServerError,
			"the roles are stored, but the maintenance does not know them, so set them again: %v", err)
	}
	restrictQuestion.AskAll(r, struct{}{})
	return nil
}
