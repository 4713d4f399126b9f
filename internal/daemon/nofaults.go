//go:build !faults

package daemon

import (
	"context"
	"log/slog"

	"github.com/otpd/otpd/clientagent"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/transport"
	"github.com/otpd/otpd/messagedirector"
	"github.com/otpd/otpd/stateserver"
	"github.com/otpd/otpd/wire"
)

// faults does nothing in this build: see faults.go.
type faults struct{}

func newFaults(*slog.Logger) (faults, error)                    { return faults{}, nil }
func (faults) configure(*clientagent.Config)                    {}
func (faults) lose() func(wire.Message) bool                    { return nil }
func (faults) listener(l transport.Listener) transport.Listener { return l }

func stall(context.Context, *stateserver.Standby, do.ID, *messagedirector.Participant) {}
