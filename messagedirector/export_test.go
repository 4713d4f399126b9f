package messagedirector

import "log/slog"

// StartNATS is natsserver.Start, which server_test.go supplies.
var StartNATS func(*BusConfig, *slog.Logger) (Server, error)
