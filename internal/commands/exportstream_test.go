package commands

import (
	"bytes"
	"encoding/json"
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAnExportIsCopiedWholeOrFails(t *testing.T) {
	const export = `{"account":{"name":"a"},"objects":[],"ledger":[{"new":9007199254740993},{"old":[1]}],"stored":{}}`

	var compact, indented, want bytes.Buffer
	require.NoError(t, copyJSON(&compact, strings.NewReader(export), false))
	require.Equal(t, export+"\n", compact.String())

	require.NoError(t, copyJSON(&indented, strings.NewReader(export), true))
	require.NoError(t, json.Indent(&want, compact.Bytes(), "", "  "))
	require.Equal(t, want.String(), indented.String())

	for n := range len(export) {
		require.Error(t, copyJSON(io.Discard, strings.NewReader(export[:n]), true), export[:n])
	}
}
