package linktest

import (
	"fmt"
	"math/rand/v2"
	"net"
	"testing"

	"github.com/stretchr/testify/require"
)

// FreeAddr returns an address on loopback that is free in TCP and UDP, for a test that needs it before or after it is bound. The system gives
// a port that it has chosen to others as soon as it is free again, so this one is below the range from which it chooses. The port is even,
// which leaves the next one to the same test.
func FreeAddr(t testing.TB) string {
	t.Helper()
	for range 100 {
		if addr := fmt.Sprint("127.0.0.1:", 10_000+2*rand.IntN(5000)); isFree(addr) {
			return addr
		}
	}
	require.FailNow(t, "no port is free")
	return ""
}

func isFree(addr string) bool {
	tcp, err := net.Listen("tcp", addr)
	if err != nil {
		return false
	}
	defer tcp.Close()
	udp, err := net.ListenPacket("udp", addr)
	return err == nil && udp.Close() == nil
}
