package ai

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/wire"
)

func TestAFailureIsLoggedAsAnErrorOnlyIfSomebodyHasToAct(t *testing.T) {
	for level, codes := range map[string][]wire.Code{
		"WARN":  {CodeAway, CodeUnknown, CodeNotReady, CodeOverload, CodeTimeout, wire.CodeEpoch},
		"ERROR": {CodeReadOnly, CodeDiskFull, CodeDBError, CodeDenied},
	} {
		for _, code := range codes {
			var log strings.Builder
			r := &Repository{log: slog.New(slog.NewTextHandler(&log, nil))}
			r.report(code.Err(""))
			require.Contains(t, log.String(), "level="+level)
		}
	}
}
