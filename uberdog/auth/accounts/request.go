package accounts

import (
	"context"
	"net/http"
	"strings"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/wire"
)

// OfRequest returns the account whose token an HTTP request has, as "Authorization: Bearer TOKEN". The error has the
// code Denied if the token is missing, wrong, expired or revoked, or the account is banned. Any other error means
// that the database could not be asked.
//
// Call it in a route, outside of DoWait. The process need not serve accounts, and no session is affected.
func OfRequest(r *ai.Repository, request *http.Request) (auth.Identity, error) {
	scheme, secret, _ := strings.Cut(request.Header.Get("Authorization"), " ")
	token := parseToken(strings.TrimSpace(secret))
	if !strings.EqualFold(scheme, "Bearer") || token.account.IsZero() {
		return auth.Identity{}, wrongToken()
	}

	var found *account
	reader := &service{store: &accountRows{r: r}, now: r.Now}
	err := r.DoWait(request.Context(), func(ctx context.Context) (err error) {
		found, err = reader.claimedAccount(ctx, token)
		return err
	})

	switch {
	case err != nil:
		return auth.Identity{}, err
	case found == nil || reader.findToken(found, token) == nil:
		return auth.Identity{}, wrongToken()
	case found.identity().Has(auth.RoleBanned):
		return auth.Identity{}, refused(wire.CodeDenied, found.ban.Message())
	}
	return found.identity(), nil
}
