package admin

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/wire"
)

func TestTheStatusOfARefusalSaysWhetherToRepeatIt(t *testing.T) {
	for status, codes := range map[int][]wire.Code{
		http.StatusGatewayTimeout:      {wire.CodeUnknown, wire.CodeLinkLost},
		http.StatusServiceUnavailable:  {wire.CodeAway, wire.CodeTimeout, wire.CodeDBError, wire.CodeEpoch},
		http.StatusUnprocessableEntity: {wire.CodeConstraint, wire.CodeNoAI},
	} {
		for _, code := range codes {
			require.Equal(t, status, ErrorOf(code.Err("")).Status, code)
		}
	}
}
