package passes

import (
	"testing"

	"github.com/otpd/otpd/internal/rig/tier"
)

func TestShort(t *testing.T) { t.Log("chatter") }
func TestLong(t *testing.T)  { tier.Long(t) }
func TestWhole(t *testing.T) { tier.Integration(t) }

func TestPart(t *testing.T) {
	t.Parallel()
	t.Run("on PostgreSQL", func(t *testing.T) {
		t.Parallel()
		tier.Integration(t)
	})
}
