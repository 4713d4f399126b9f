package wire_test

import (
	"testing"

	"github.com/otpd/otpd/internal/test/frozen"
	"github.com/otpd/otpd/wire"
)

func TestMessagesAreThoseOfTheLevel(t *testing.T) {
	frozen.Check(t, "messages", wire.LevelLayouts())
}

func TestRequiredMembersAreThoseOfTheLevel(t *testing.T) {
	frozen.Check(t, "required", wire.LevelRequired(t))
}

func TestConstantsAreThoseOfTheLevel(t *testing.T) {
	frozen.Check(t, "constants", wire.LevelConstants(t))
}
