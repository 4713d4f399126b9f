package static

import (
	"bytes"
	"compress/gzip"
	"io"
	"net/http"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestPrecompressedFileOfAnEarlierBuildIsIgnored(t *testing.T) {
	var packed bytes.Buffer
	w, err := gzip.NewWriterLevel(&packed, gzip.NoCompression)
	require.NoError(t, err)
	_, err = io.WriteString(w, engine+"1")
	require.NoError(t, err)
	require.NoError(t, w.Close())

	beside := func(original string) *Server {
		return serve(fstest.MapFS{
			"a.pck": {Data: []byte(original)}, "a.pck.gz": {Data: packed.Bytes()}, "a.pck.br": {Data: []byte("br")},
		})
	}

	fresh := beside(engine + "1")
	require.Equal(t, packed.Len(), ask(fresh, "GET /a.pck", "Accept-Encoding", "gzip").Body.Len())
	require.Equal(t, "br", ask(fresh, "GET /a.pck", "Accept-Encoding", "gzip, br").Body.String())

	for _, end := range []string{"2", "10"} {
		for _, accepted := range []string{"gzip", "gzip, br"} {
			got := unzip(t, ask(beside(engine+end), "GET /a.pck", "Accept-Encoding", accepted))
			require.Equal(t, end, got[len(engine):])
		}
	}
}

func TestUnitysSymbolsAreDecodedByTheBrowser(t *testing.T) {
	for name, coding := range map[string]string{"a.symbols.json.br": "br", "a.symbols.json.gz": "gzip"} {
		assert.Equal(t, coding, ask(serve(named(name)), "GET /"+name).Header().Get("Content-Encoding"))
	}
}

func TestPrivateFilesHaveNoOtherNamesOnWindows(t *testing.T) {
	s := serve(named(".env ", ".git /config", ".env::$DATA", `a\.git\config`, "ENV~1.LOC", "GIT~1/config"))
	for _, name := range []string{
		".env%20", ".git%20/config", ".env::$DATA", "a%5C.git%5Cconfig", "ENV~1.LOC", "GIT~1/config",
	} {
		assert.Equal(t, http.StatusNotFound, ask(s, "GET /"+name).Code, name)
	}
}
