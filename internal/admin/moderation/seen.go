package moderation

import (
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/internal/admin"
	"github.com/otpd/otpd/internal/operator/api"
)

// Seen is the ban, mute or maintenance that the operator of a request was shown. The zero value is that of a request
// which names none, and so may replace anything.
type Seen struct {
	Named bool
	terms *sqldb.Terms // nil: the operator saw that there was none
}

// SeenIn reads the parameter seen: "none", or the end and the reason with a space between them.
func SeenIn(r *admin.Request) (Seen, error) {
	text := r.Param("seen")
	if text == "" || text == "none" {
		return Seen{Named: text != ""}, nil
	}

	end, reason, _ := strings.Cut(text, " ")
	until, err := time.Parse(time.RFC3339, end)
	if err != nil && end != "forever" {
		return Seen{}, admin.Errorf(http.StatusBadRequest,
			"seen: %.60q is neither none, nor an end and a reason, as in \"forever cheating\"", text)
	}
	return Seen{Named: true, terms: &sqldb.Terms{Until: until, Reason: reason}}, nil
}

// check refuses a request whose operator has seen other terms than those in force, which may be nil.
func (s Seen) check(what string, present *sqldb.Terms) error {
	if !s.Named || sameTerms(s.terms, present) {
		return nil
	}

	state := "there is none now"
	if present != nil {
		state = "it now lasts " + describeTerms(*present)
	}
	return admin.Errorf(http.StatusConflict, "nothing was changed, because %s is not what you saw: %s", what, state)
}

// CheckBan refuses a request whose operator has seen another ban than that of an account.
func (s Seen) CheckBan(a api.Account) error { return s.check("the ban of "+a.Name, termsOf(a.Ban)) }

func termsOf(ban *api.Ban) *sqldb.Terms {
	if ban == nil {
		return nil
	}

	terms := &sqldb.Terms{Reason: ban.Reason}
	if ban.Until != nil {
		terms.Until = *ban.Until
	}
	return terms
}

func sameTerms(a, b *sqldb.Terms) bool {
	if a == nil || b == nil {
		return a == b
	}
	return a.Reason == b.Reason && a.Until.Equal(b.Until)
}

func describeTerms(terms sqldb.Terms) string {
	end := "forever"
	if !terms.Until.IsZero() {
		end = "until " + terms.Until.UTC().Format("2006-01-02 15:04:05 MST")
	}
	return fmt.Sprintf("%s, for %q", end, terms.Reason)
}

// inForce returns stored terms, or nil if they have ended.
func (s *Service) inForce(stored *sqldb.Terms) *sqldb.Terms {
	if stored == nil || !lasts(*stored, s.Director.Now()) {
		return nil
	}
	return stored
}
