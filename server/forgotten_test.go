package server_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/server"
)

// Start returns when the daemon is ready. In a cluster it does not wait for the game, which may have to wait for its role.
func TestForgottenMigrationEndsAServerBeforeItJoins(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	flags := freePorts(t.TempDir(), "--cluster", "--db", testpg.URL(t), "--bus-token=a-token-of-this-test", "--migrate=manual", "--bus=127.0.0.1:0")
	type Vault struct {
		do.Object
		Gold int64 `do:"db"`
	}
	_, err := server.Start(t.Context(), server.Game{Name: "vault", Classes: func(r *do.Registry) error { return r.Class(Vault{}) }}, flags...)
	require.ErrorContains(t, err, "run otpd migrate up")
}
