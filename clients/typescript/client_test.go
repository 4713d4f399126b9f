package typescript

import (
	"bytes"
	"compress/gzip"
	"testing"

	"github.com/stretchr/testify/require"
)

// Pages load it before anything else.
func TestClientIsSmall(t *testing.T) {
	var b bytes.Buffer
	w, err := gzip.NewWriterLevel(&b, gzip.BestCompression)
	require.NoError(t, err)
	_, err = w.Write(Client)
	require.NoError(t, err)
	require.NoError(t, w.Close())
	require.Less(t, b.Len(), 32<<10)
}
