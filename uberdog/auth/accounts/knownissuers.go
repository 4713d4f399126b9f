package accounts

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/otpd/otpd/internal/stored/accountrow"
	"github.com/otpd/otpd/wire"
)

// oneIssuer is an Authenticator that says which issuer all its subjects have, as those of steam and oidc do.
type oneIssuer interface{ Issuer() string }

// declaredIssuers returns the issuers that an Authenticator names. Without any, it may have every issuer.
func declaredIssuers(a Authenticator) (names []string) {
	if one, ok := a.(oneIssuer); ok {
		return []string{one.Issuer()}
	}

	all, _ := a.(Issuers)
	for name, provider := range all {
		if one, ok := provider.(oneIssuer); ok {
			name = one.Issuer()
		}
		names = append(names, name)
	}
	return names
}

// noteSubject remembers the issuer of an accepted ticket's subject, which need not be a key of Issuers.
func (q *issuerQueues) noteSubject(who Subject) {
	if q.accepted == nil {
		q.accepted = make(map[string]bool)
	}
	if len(q.accepted) < len(q.known)+maxLearnedIssuers {
		q.accepted[who.Issuer] = true
	}
}

// checkIssuer refuses an operator's login by which nobody could enter. The game itself may attach any login, such as
// those of a provider that it is about to add.
func (s *service) checkIssuer(ctx context.Context, issuer string) error {
	known := declaredIssuers(s.cfg.Authenticator)
	if len(known) == 0 || s.caller(ctx).Channel.ID.Partition() != accountrow.OperatorPartition {
		return nil
	}

	known = distinct(slices.AppendSeq(known, maps.Keys(s.authenticating.accepted)))
	if slices.Contains(known, issuer) {
		return nil
	}
	return refused(wire.CodeValue, fmt.Sprintf("the issuer %.60q is unknown: the game has %.60q", issuer, known))
}
