package natsserver

import (
	"net"

	"github.com/otpd/otpd/internal/sys/filelimit"
)

// acceptLog is a log for the NATS server that keeps only the failures of its listeners, which no node would notice.
type acceptLog struct{ reporter *filelimit.Reporter }

func (l acceptLog) Errorf(_ string, args ...any) {
	for _, arg := range args {
		if err, ok := arg.(*net.OpError); ok && err.Op == "accept" {
			l.reporter.Report(err)
		}
	}
}

func (acceptLog) Noticef(string, ...any) {}
func (acceptLog) Warnf(string, ...any)   {}
func (acceptLog) Fatalf(string, ...any)  {}
func (acceptLog) Debugf(string, ...any)  {}
func (acceptLog) Tracef(string, ...any)  {}
