package authority

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

// Users have this pin in their join URLs, so it must be the same in each release.
func TestThePinOfADerivedCertificateNeverChanges(t *testing.T) {
	pin := func(secret, salt string) string {
		cert, err := Derived(secret, []byte(salt))
		require.NoError(t, err)
		return fmt.Sprintf("%x", Root(cert))
	}

	const want = "cda65e43e879b8439b98d503ebee08198bd4a839055786506f6ff5ebe56bb8cd"
	require.Equal(t, want, pin("token", "a world"))
	require.NotEqual(t, want, pin("token", "another world"))
	require.NotEqual(t, want, pin("another token", "a world"))
}
