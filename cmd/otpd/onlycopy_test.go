package main

import (
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/messagedirector/registry"
)

// stallOnlyCopy stops the only daemon that takes shards, and returns when the other one has begun to wait for it.
func stallOnlyCopy(t *testing.T) (o *outage, owner, gateway *server) {
	tier.Long(t)
	t.Parallel()
	o = &outage{t: t, pg: newDatabase(t)}
	owner = o.serve()
	gateway = o.serve("--roles=agent,database")
	o.game = start(t, nil, hello(t), "ai", gateway.join)
	ringsAt([]*server{owner, gateway}, 1)

	owner.signal(syscall.SIGSTOP)
	gateway.until(func() bool { return strings.Contains(gateway.errs.String(), "has the only copy") }, "it waits")
	return o, owner, gateway
}

func TestStalledOwnerOfTheOnlyCopyGoesOn(t *testing.T) {
	_, owner, gateway := stallOnlyCopy(t)
	time.Sleep(4 * time.Second) // the stall outlasts its lease and its connections
	owner.signal(syscall.SIGCONT)

	ringsAt([]*server{owner, gateway}, 2)
	require.False(t, owner.ended())
}

func TestOwnerThatWasDeclaredDeadSavesTheWorld(t *testing.T) {
	o, owner, gateway := stallOnlyCopy(t)
	time.Sleep(registry.ReprieveTime)
	gateway.until(func() bool { return strings.Contains(gateway.errs.String(), "declared dead") }, "it gives up")
	require.Equal(t, 1, owner.signal(syscall.SIGCONT).wait())

	ringsAt([]*server{o.serve(), gateway}, 2)
}
