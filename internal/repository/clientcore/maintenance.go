package clientcore

import (
	"strings"
	"time"

	"github.com/otpd/otpd/wire"
)

// Until returns when the maintenance that has ended the session is expected to be over. It is zero for other reasons,
// and if the maintenance takes longer than planned.
func (e *EjectError) Until() time.Time {
	head, _, _ := strings.Cut(e.Text, ": ")
	until, err := time.Parse(wire.MaintenanceLayout, head)
	if err != nil || e.Reason != wire.ReasonMaintenance {
		return time.Time{}
	}
	return until
}
