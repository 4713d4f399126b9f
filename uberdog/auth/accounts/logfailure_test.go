package accounts

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

func TestALoginThatFailsInAnOutageIsAWarning(t *testing.T) {
	for level, codes := range map[string][]wire.Code{
		"WARN": {wire.CodeAway, wire.CodeTimeout, wire.CodeReadOnly, wire.CodeDiskFull, wire.CodeDBError},
		"INFO": {wire.CodeOverload, wire.CodeNotReady, wire.CodeUnknown, wire.CodeDenied, wire.CodeGone},
	} {
		for _, code := range codes {
			var log strings.Builder
			s := &service{log: slog.New(slog.NewTextHandler(&log, nil))}
			s.logFailure(t.Context(), "a login failed", do.Channel{}, code.Err(""))
			require.Contains(t, log.String(), "level="+level)
		}
	}
}
