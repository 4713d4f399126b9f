package messagedirector_test

import _ "github.com/otpd/otpd/messagedirector" // supplies the NATS server that the tests of this package start
