package admin

import (
	"errors"
	"net/http"
	"regexp"
	"slices"
	"time"

	"golang.org/x/crypto/bcrypt"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/internal/admin/api"
)

func operatorSubject() Subject {
	return Subject{Title: "Operators", Routes: []Route{
		{"POST", "/login", api.RoleAnybody, "Takes `name` and `password`, and returns a token that all daemons accept for 12 hours.", (*Server).login},
		{"POST", "/logout", api.RoleViewer, "Ends the login whose token is sent.", (*Server).logout},
		{"GET", "/me", api.RoleViewer, "The name and role of the operator who asks.", (*Server).me},
		{"GET", "/operators", api.RoleDeveloper, "All operators.", (*Server).operators},
		{"POST", "/operators", api.RoleDeveloper, "Adds an operator with `name`, `role` and `password`.", (*Server).addOperator},
		{"PATCH", "/operators/{name}", api.RoleDeveloper, "Sets `role` or `password`. A new password ends the operator's logins.", (*Server).changeOperator},
		{"DELETE", "/operators/{name}", api.RoleDeveloper, "Removes an operator, whose logins end.", (*Server).removeOperator},
		{"GET", "/audit", api.RoleDeveloper, "The audit log, newest first, by `operator`, `action` and `target`, page by page.", (*Server).auditLog},
	}, Questions: []question{senderQuestion, forgetQuestion}}
}

// operatorName leaves no way to imitate another name in the log, or the names in parentheses that tokens have.
var operatorName = regexp.MustCompile(`^[a-z0-9][a-z0-9._@-]{0,63}$`)

// The length of a password in bytes. bcrypt takes no more.
const minPassword, maxPassword = 12, 72

func (s *Server) me(r *Request) (any, error) { return r.Operator, nil }

func showOperator(o sqldb.Operator) api.Operator {
	return api.Operator{Name: o.Name, Role: api.Role(o.Role), Created: o.Created}
}

func (s *Server) operators(r *Request) (any, error) {
	all, err := s.Database.Operators(r.Context())
	var out api.Operators
	for _, o := range all {
		out.Operators = append(out.Operators, showOperator(o))
	}
	return out, err
}

// operatorFacts is what the audit log says of an operator.
type operatorFacts struct {
	Role     api.Role `json:"role,omitempty"`
	Password string   `json:"password,omitempty"`
}

// parseOperator checks the members of a change that are set, and hashes the password.
func parseOperator(c api.OperatorChange) (o sqldb.Operator, facts operatorFacts, err error) {
	switch {
	case !operatorName.MatchString(c.Name):
		return o, facts, Errorf(http.StatusBadRequest, "%.70q is not an operator's name: use up to 64 of a to z, 0 to 9, and . _ @ - after the first", c.Name)
	case c.Role != "" && !slices.Contains(api.Roles(), c.Role):
		return o, facts, Errorf(http.StatusBadRequest, "%.60q is not a role: the roles are viewer, moderator and developer", c.Role)
	case c.Password == "":
		return sqldb.Operator{Name: c.Name, Role: string(c.Role)}, operatorFacts{Role: c.Role}, nil
	case len(c.Password) < minPassword || len(c.Password) > maxPassword:
		return o, facts, Errorf(http.StatusBadRequest, "a password has %d to %d bytes", minPassword, maxPassword)
	}
	hash, err := bcrypt.GenerateFromPassword([]byte(c.Password), bcrypt.DefaultCost)
	return sqldb.Operator{Name: c.Name, Role: string(c.Role), Hash: string(hash), Created: time.Now()}, operatorFacts{c.Role, "set"}, err
}

func operatorError(name string, err error) error {
	switch {
	case errors.Is(err, database.ErrNotFound):
		return Errorf(http.StatusNotFound, "there is no operator %.70q", name)
	case errors.Is(err, database.ErrExists):
		return Errorf(http.StatusConflict, "the operator %s exists already", name)
	}
	return err
}

func (s *Server) addOperator(r *Request) (any, error) {
	var asked api.OperatorChange
	if err := r.Decode(&asked); err != nil {
		return nil, err
	}
	if asked.Role == "" || asked.Password == "" {
		return nil, Errorf(http.StatusBadRequest, "a new operator needs a role and a password")
	}
	o, facts, err := parseOperator(asked)
	if err != nil {
		return nil, err
	}
	err = r.Audit(Change{Action: "operator add", Target: o.Name, New: facts}, func(*Change) (err error) {
		o, err = s.Database.AddOperator(r.Context(), o)
		return operatorError(asked.Name, err)
	})
	return showOperator(o), err
}

// operator returns the operator that the path names.
func (r *Request) operator() (sqldb.Operator, error) {
	name := r.Param("name")
	if !operatorName.MatchString(name) {
		return sqldb.Operator{}, operatorError(name, database.ErrNotFound)
	}
	o, err := r.server.Database.Operator(r.Context(), name)
	return o, operatorError(name, err)
}

func (s *Server) changeOperator(r *Request) (any, error) {
	var asked api.OperatorChange
	if err := r.Decode(&asked); err != nil {
		return nil, err
	}
	if asked.Name != "" || asked.Role == "" && asked.Password == "" {
		return nil, Errorf(http.StatusBadRequest, "set role or password: an operator's name cannot change")
	}
	old, err := r.operator()
	if err != nil {
		return nil, err
	}
	asked.Name = old.Name
	o, facts, err := parseOperator(asked)
	if err != nil {
		return nil, err
	}
	change := Change{Action: "operator password", Target: o.Name, New: facts}
	if asked.Role != "" {
		change.Action, change.Old = "operator role", operatorFacts{Role: api.Role(old.Role)}
	}
	err = r.Audit(change, func(*Change) (err error) {
		if o, err = s.Database.ChangeOperator(r.Context(), o); err == nil {
			forgetQuestion.AskAll(r, old.Name)
		}
		return operatorError(old.Name, err)
	})
	return showOperator(o), err
}

func (s *Server) removeOperator(r *Request) (any, error) {
	old, err := r.operator()
	if err != nil {
		return nil, err
	}
	return showOperator(old), r.Audit(Change{Action: "operator remove", Target: old.Name, Old: operatorFacts{Role: api.Role(old.Role)}}, func(*Change) error {
		_, err := s.Database.RemoveOperator(r.Context(), old.Name)
		if err == nil {
			forgetQuestion.AskAll(r, old.Name)
		}
		return operatorError(old.Name, err)
	})
}
