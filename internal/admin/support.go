package admin

import (
	"net/http"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/rules/secret"
)

// The role support gives items back. Whoever can set any field can also take over an account or write a job, so that
// stays with developers, and support gets an exception for the fields that hold what players have.

// givingRoutes are the developers' routes that are open to support, because they call Request.MaySet for each field.
var givingRoutes = map[string]bool{
	"PATCH /objects/{id}":             true,
	"POST /history/changes/{id}/undo": true,
}

// allows reports whether an operator with a role may use the route.
func (route Route) allows(role api.Role) bool {
	if givingRoutes[route.Method+" "+route.Path] {
		return role.Includes(api.RoleSupport)
	}
	return role.Includes(route.Role)
}

// holdsGoods reports whether a field may hold what a player has: it is stored, and clients or the ledger receive it.
func holdsGoods(f *do.Field) bool {
	const toClients = fields.Broadcast | fields.ClRecv | fields.OwnRecv | fields.Party

	if !f.Keywords.Has(fields.DB) || secret.Is(f) || f.Name == "Account" {
		return false
	}
	return f.Keywords.Any(toClients) || f.Has(fields.Ledger)
}

func maySet(role api.Role, f *do.Field) bool {
	return role.Includes(api.RoleDeveloper) || (role.Includes(api.RoleSupport) && holdsGoods(f))
}

// MaySet returns an error unless the operator may change the value of a field.
func (r *Request) MaySet(f *do.Field) error {
	if maySet(r.Operator.Role, f) {
		return nil
	}

	return FieldError(http.StatusForbidden, f.Name, "%s needs the role developer: "+
		"support sets db fields that players or the ledger receive, except Account and secret ones", f.Name)
}
