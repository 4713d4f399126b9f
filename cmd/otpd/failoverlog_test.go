package main

import (
	"slices"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/internal/rig/tier"
)

func TestHealthyDaemonsDoNotBlameTheirLeaseForASilentLeader(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	all := sharing(t, testpg.URL(t), 3)
	protected(all...)
	leader := all[slices.IndexFunc(all, (*server).leads)]
	leader.signal(syscall.SIGSTOP)
	for _, s := range without(all, leader) {
		s.says("node gone")
		require.NotContains(t, s.errs.String(), "lease not renewed")
	}
	leader.kill()
}
