package belongings

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/stored/argtext"
	"github.com/otpd/otpd/internal/stored/messagerow"
)

func TestEachFormOfAnArgumentIsShownAsJSON(t *testing.T) {
	typed := argtext.Join([]byte(`{"Gold":5,"otpd_hidden:Word":"swordfish"}`), []byte(`{}`))

	for _, stored := range []string{`{"Gold":5}`, string(typed), string(argtext.Deflate(typed))} {
		require.JSONEq(t, `{"Gold":5}`, string(ShowMessage(&messagerow.Row{Args: stored}).Args))
		require.Empty(t, ShowMessage(&messagerow.Row{SecretArgs: stored}).Args)
	}
}
