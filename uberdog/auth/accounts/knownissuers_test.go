package accounts

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/stored/accountrow"
	"github.com/otpd/otpd/uberdog"
)

type googleProvider struct{ Authenticator }

func (googleProvider) Issuer() string { return "google" }

func TestOperatorsLinkOnlyKnownIssuers(t *testing.T) {
	s := &service{authenticating: &issuerQueues{}}
	s.caller = func(context.Context) uberdog.Caller {
		return uberdog.Caller{Channel: do.AI(do.NewID(accountrow.OperatorPartition, 1, 1))}
	}

	s.cfg.Authenticator = Anybody()
	require.NoError(t, s.checkIssuer(t.Context(), "any"), "a function does not name its issuers")

	s.cfg.Authenticator = googleProvider{}
	require.NoError(t, s.checkIssuer(t.Context(), "google"))
	require.Error(t, s.checkIssuer(t.Context(), "Google"))

	s.cfg.Authenticator = Issuers{"web": googleProvider{}, "own": Anybody()}
	require.ErrorContains(t, s.checkIssuer(t.Context(), "web"), `the game has ["google" "own"]`)

	s.authenticating.noteSubject(Subject{Issuer: "anybody"})
	require.NoError(t, s.checkIssuer(t.Context(), "anybody"))
}
