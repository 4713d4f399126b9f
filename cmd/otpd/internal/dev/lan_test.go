package dev

import (
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOnlyALocalNetworkIsOpenedUnasked(t *testing.T) {
	const wired = net.FlagUp | net.FlagRunning | net.FlagBroadcast
	at := netip.MustParseAddr
	others := []adapter{
		{"lo", net.FlagUp | net.FlagRunning | net.FlagLoopback, at("127.0.0.1")},
		{"docker0", wired, at("172.17.0.1")},
		{"vEthernet (WSL)", wired, at("172.20.0.1")},
		{"tun0", net.FlagUp | net.FlagRunning | net.FlagPointToPoint, at("10.8.0.2")},
		{"eth0", wired, at("203.0.113.7")},
		{"eth1", wired &^ net.FlagRunning, at("192.168.0.9")},
	}
	wifi := adapter{"wlan0", wired, at("192.168.1.20")}
	addr, note, err := LAN{On: true}.choose(append(others, wifi))
	require.NoError(t, err)
	require.Equal(t, wifi.addr, addr)
	require.Contains(t, note, "--lan=10.8.0.2 (tun0)")
	_, note, _ = LAN{On: true}.choose([]adapter{others[0], wifi})
	require.Empty(t, note)

	addr, note, err = LAN{true, at("203.0.113.7")}.choose(append(others, wifi))
	require.NoError(t, err)
	require.Equal(t, at("203.0.113.7"), addr)
	require.Contains(t, note, "may be open to the internet")

	for why, l := range map[string]LAN{
		"is in no local network: choose --lan=172.17.0.1 (docker0) or": {On: true},
		"does not have the address 0.0.0.0":                            {true, at("0.0.0.0")},
		"no other device can reach 127.0.0.1":                          {true, at("127.0.0.1")},
	} {
		_, _, err := l.choose(others)
		require.ErrorContains(t, err, why)
	}
}

func TestASharedPageIsNotServedUnderAnotherSitesName(t *testing.T) {
	for host, want := range map[string]int{
		"192.168.1.20:7198": http.StatusOK, "127.0.0.1:7198": http.StatusOK, "LocalHost:7198": http.StatusOK, "two.localhost": http.StatusOK,
		"example.test:7198": http.StatusForbidden, "192.168.1.20.example.test": http.StatusForbidden, "notlocalhost": http.StatusForbidden,
	} {
		r, w := httptest.NewRequest(http.MethodGet, "/.otpd-dev/state", nil), httptest.NewRecorder()
		r.Host = host
		byAddress(newPage()).ServeHTTP(w, r)
		require.Equal(t, want, w.Code, host)
	}
}
