package main

import (
	"encoding/json"
	"net/http"
	"net/url"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/rig/testpg"
)

// bus is where AI processes join.
func (s *server) bus() string {
	u, err := url.Parse(s.join)
	require.NoError(s.t, err)
	return u.Host
}

// sendsTo is the address of the agent to which a daemon sends browsers.
func (s *server) sendsTo() string {
	resp, err := http.Get("http://" + s.addr + "/agent")
	require.NoError(s.t, err)
	defer resp.Body.Close()
	var info daemon.ClientInfo
	require.NoError(s.t, json.NewDecoder(resp.Body).Decode(&info))
	require.Equal(s.t, resp.Request.URL.Host, info.Addr)
	return info.Addr
}

// An operator moves partitions while somebody plays. They stay where they are, although the daemons do not have equal shares any more.
func TestPartitionsAreMovedByHand(t *testing.T) {
	t.Parallel()
	db := testpg.URL(t)
	n := &inn{t: t, server: serveWith(t, db)}
	n.host()
	player := n.visit(n.addr, "remy", n.player())
	two := serveWith(t, db)
	balanced(n.server, two)
	move := func(partition, to, says string) int {
		t.Helper()
		p := start(t, nil, otpd(t), "partitions", "move", partition, to, "--data="+two.data)
		defer p.says(says)
		return p.wait()
	}
	for _, partition := range []string{"0", "1", "2"} {
		require.Zero(t, move(partition, two.bus(), "partition "+partition+" "))
	}
	require.Zero(t, move("2", two.bus(), "partition 2 is on "))
	n.until(func() bool { return n.metric("otpd_partitions_given_total") >= 7 }, "it has let go of them")
	require.EqualValues(t, 2, n.metric("otpd_partitions"))
	require.EqualValues(t, 7, two.metric("otpd_partitions"))
	require.EqualValues(t, 7, n.metric("otpd_partitions_given_total"))
	require.EqualValues(t, 7, two.metric("otpd_partitions_taken_total"))
	player.earn(1, 5)

	n.until(func() bool { return n.sendsTo() == two.addr }, "it sends browsers where nobody plays")
	require.Equal(t, 1, move("9", two.bus(), "there is no partition 9: they are 0 to 8"))
	require.Equal(t, 1, move("4", "delta", "there is no daemon delta"))
	drain := start(t, nil, otpd(t), "drain", "--data="+n.data, "--for=1h", "--to="+two.addr) // else the session would move
	drain.says("players left: 1")
	require.Equal(t, 1, move("0", n.bus(), "is draining"))
	require.Contains(t, n.readiness(), notReady+"draining")
	player.leave()
	drain.succeeds()
}
