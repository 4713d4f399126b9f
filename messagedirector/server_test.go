package messagedirector_test

import (
	"github.com/otpd/otpd/messagedirector"
	"github.com/otpd/otpd/messagedirector/natsserver"
)

// The tests inside of the package cannot import natsserver, which imports the package.
func init() { messagedirector.StartNATS = natsserver.Start }
