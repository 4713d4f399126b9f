package commands

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/daemon"
)

func TestStatusSaysWhoReachesTheDatabase(t *testing.T) {
	s := daemon.Status{Daemons: []daemon.DaemonStatus{
		{Name: "alpha", Bus: "10.0.0.1:7199", State: daemon.StateReady},
		{Name: "beta", Bus: "10.0.0.2:7199", State: daemon.StateReady},
		{Name: "gamma", State: daemon.StateDead},
	}}
	var text strings.Builder
	require.NoError(t, PrintStatus(&text, &s))
	require.NotContains(t, text.String(), "reach")
	s.Daemons[0].NoDatabase = "connection\n\trefused"
	require.NoError(t, PrintStatus(&text, &s))
	require.Contains(t, text.String(), "alpha 10.0.0.1:7199 cannot reach the database: connection refused\nthe database is reached by: beta 10.0.0.2:7199\n")
}

func TestStatusNamesACertificateThatIsNotRenewed(t *testing.T) {
	var out strings.Builder
	daemons := []daemon.DaemonStatus{{Name: "alpha"}, {Name: "beta", NotRenewed: "dns: \x1b[2J"}}
	require.NoError(t, PrintStatus(&out, &daemon.Status{Daemons: daemons}))
	require.Contains(t, out.String(), `the certificate of beta has not been renewed: dns: \x1b[2J`)
	require.NotContains(t, out.String(), "certificate of alpha")
}
