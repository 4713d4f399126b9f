package transport

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// A host with IPv6 has many addresses, so the limit of connections holds for its network.
func TestOneAddressIsWhatOneCustomerHas(t *testing.T) {
	for addr, host := range map[string]string{
		"198.51.100.7:4000":           "198.51.100.7",
		"[::ffff:198.51.100.7]:4000":  "198.51.100.7",
		"[2001:db8:1:2::1]:4000":      "2001:db8:1:2::/64",
		"[2001:db8:1:2:3:4:5:6]:4001": "2001:db8:1:2::/64",
		"[2001:db8:1:3::1]:4000":      "2001:db8:1:3::/64",
		"[fe80::1%eth0]:4000":         "fe80::/64",
		"client":                      "client",
	} {
		require.Equal(t, host, hostOf(Addr(addr)))
	}
}
