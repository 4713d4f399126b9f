package operate

import (
	"fmt"

	"github.com/otpd/otpd/internal/daemon"
)

// wrongUsage is a mistake on the command line. It has the exit status of a bad configuration, without being called one.
type wrongUsage string

func usageError(format string, args ...any) error { return wrongUsage(fmt.Sprintf(format, args...)) }

func (e wrongUsage) Error() string { return string(e) }
func (wrongUsage) Unwrap() error   { return daemon.ErrConfig }
