package static

import (
	"archive/zip"
	"bytes"
	"compress/gzip"
	"io"
	"io/fs"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

var engine = strings.Repeat("an engine ", 20_000)

func serve(files fs.FS) *Server { return New(files, slog.New(slog.DiscardHandler)) }

// named returns files whose content is their name.
func named(names ...string) fstest.MapFS {
	files := fstest.MapFS{"engine.wasm": {Data: []byte(engine)}}
	for _, name := range names {
		files[name] = &fstest.MapFile{Data: []byte(name)}
	}
	return files
}

// ask makes a request such as "GET /", with the names and values of headers.
func ask(s *Server, line string, headers ...string) *httptest.ResponseRecorder {
	method, target, _ := strings.Cut(line, " ")
	r, w := httptest.NewRequest(method, target, nil), httptest.NewRecorder()
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	s.ServeHTTP(w, r)
	return w
}

func unzip(t *testing.T, w *httptest.ResponseRecorder) string {
	t.Helper()
	require.Equal(t, "gzip", w.Header().Get("Content-Encoding"))
	require.Equal(t, strconv.Itoa(w.Body.Len()), w.Header().Get("Content-Length"))

	r, err := gzip.NewReader(w.Body)
	require.NoError(t, err)
	content, err := io.ReadAll(r)
	require.NoError(t, err)
	return string(content)
}

func TestExportsOfEngines(t *testing.T) {
	const script = "text/javascript; charset=utf-8"
	s := serve(named("index.html", "index.pck", "index.wasm.gz", "app.js", "app.js.br", "app.js.gz", "LICENSE",
		"Build/a.framework.js.gz", "Build/a.wasm.br", "Build/a.data.gz", "level.json.gz", "art/Höhle 1.PNG"))

	for _, c := range []struct{ path, accepted, file, kind, coding string }{
		{"/", "gzip", "index.html", "text/html; charset=utf-8", ""},
		{"/index.html", "", "index.html", "text/html; charset=utf-8", ""},
		{"/index.pck", "", "index.pck", binary, ""},
		{"/index.wasm", "gzip, br", "index.wasm.gz", "application/wasm", "gzip"},
		{"/app.js", "gzip, br", "app.js.br", script, "br"},
		{"/app.js", "GZIP, br; q=0", "app.js.gz", script, "gzip"},
		{"/app.js", "", "app.js", script, ""},
		{"/LICENSE", "", "LICENSE", "text/plain; charset=utf-8", ""},
		{"/Build/a.framework.js.gz", "gzip", "Build/a.framework.js.gz", script, "gzip"},
		{"/Build/a.wasm.br", "br", "Build/a.wasm.br", "application/wasm", "br"},
		{"/Build/a.data.gz", "gzip", "Build/a.data.gz", binary, "gzip"},
		{"/level.json.gz", "gzip", "level.json.gz", "application/gzip", ""},
		{"/art/H%C3%B6hle%201.PNG", "", "art/Höhle 1.PNG", "image/png", ""},
	} {
		w := ask(s, "GET "+c.path, "Accept-Encoding", c.accepted)
		assert.Equal(t, c.file, w.Body.String())
		assert.Equal(t, c.kind, w.Header().Get("Content-Type"), c.path)
		assert.Equal(t, c.coding, w.Header().Get("Content-Encoding"), c.path)
		assert.Equal(t, "Accept-Encoding", w.Header().Get("Vary"), c.path)

		again := ask(s, "GET "+c.path, "Accept-Encoding", c.accepted, "If-None-Match", "W/"+w.Header().Get("ETag"))
		assert.Equal(t, http.StatusNotModified, again.Code, c.path)
	}
}

func TestFoldersAndMethods(t *testing.T) {
	s := serve(named("editor/index.html", "art/hero.png", ".env.local", "art/.git/config", ".well-known/a"))
	for line, status := range map[string]int{
		"GET /": 404, "GET /art/": 404, "GET /art": 404, "GET /art/hero.png/": 404, "GET /editor/": 200,
		"HEAD /art/hero.png": 200, "POST /editor/": 405,
		"GET /.env.local": 404, "GET /art/.git/config": 404, "GET /.well-known/a": 200,
	} {
		assert.Equal(t, status, ask(s, line).Code, line)
	}

	require.Equal(t, "editor/?map=1", ask(s, "GET /editor?map=1").Header().Get("Location"))
	require.Equal(t, http.StatusOK, ask(s, "POST /editor/", "Accept", "text/html,application/xhtml+xml,*/*").Code)
}

func TestCompressionAndRanges(t *testing.T) {
	var archive bytes.Buffer
	w := zip.NewWriter(&archive)
	require.NoError(t, w.AddFS(named()))
	require.NoError(t, w.Close())
	zipped, err := zip.NewReader(bytes.NewReader(archive.Bytes()), int64(archive.Len()))
	require.NoError(t, err)

	for _, files := range []fs.FS{named(), zipped} {
		s := serve(files)
		whole := ask(s, "GET /engine.wasm", "Accept-Encoding", "gzip")
		require.Equal(t, engine, unzip(t, whole))

		part := ask(s, "GET /engine.wasm", "Accept-Encoding", "gzip", "Range", "bytes=100003-100008")
		require.Equal(t, http.StatusPartialContent, part.Code)
		require.Equal(t, "engine", part.Body.String())

		resumed := ask(s, "GET /engine.wasm", "Range", "bytes=100-", "If-Range", whole.Header().Get("ETag"))
		require.Equal(t, engine, resumed.Body.String(), "plain bytes must not continue compressed ones")
	}
}

func TestFilesThatChange(t *testing.T) {
	folder, then := t.TempDir(), time.Now().Add(-time.Hour)
	write := func(name, content string, at time.Time) {
		require.NoError(t, os.WriteFile(filepath.Join(folder, name), []byte(content), 0o600))
		require.NoError(t, os.Chtimes(filepath.Join(folder, name), at, at))
	}
	s, tag := serve(os.DirFS(folder)), ""
	expect := func(content string) {
		w := ask(s, "GET /app.js", "Accept-Encoding", "br, gzip", "If-None-Match", tag)
		require.EqualValues(t, maxCompressed-w.Body.Len(), s.cache.room, "only one version is kept")
		require.Equal(t, content, unzip(t, w))
		tag = w.Header().Get("ETag")
	}

	write("app.js.br", "of an earlier build", then.Add(-time.Minute))
	for i := range 2 {
		write("app.js", engine[i:i+1000], then)
		expect(engine[i : i+1000])
	}
	for i := range 2 {
		write("app.js", engine+strconv.Itoa(i), then.Add(time.Duration(i)*time.Minute))
		expect(engine + strconv.Itoa(i))
	}

	s.cache.entry("another", version{}, time.Now().Add(2*keepTime))
	require.EqualValues(t, maxCompressed, s.cache.room)

	s.cache.room = 0
	require.Equal(t, engine+"1", ask(s, "GET /app.js", "Accept-Encoding", "gzip").Body.String())
}

func TestOnlyLargeDownloadsAreLimited(t *testing.T) {
	s := serve(named("index.html"))
	tag := ask(s, "GET /engine.wasm").Header().Get("ETag")
	require.Empty(t, s.downloads)
	for range MaxDownloads {
		s.downloads <- struct{}{}
	}

	refused := ask(s, "GET /engine.wasm")
	require.Equal(t, http.StatusServiceUnavailable, refused.Code)
	require.Equal(t, errBusy.Error()+"\n", refused.Body.String())
	require.NotEmpty(t, refused.Header().Get("Retry-After"))
	require.Equal(t, http.StatusOK, ask(s, "GET /").Code)
	require.Equal(t, http.StatusNotModified, ask(s, "GET /engine.wasm", "If-None-Match", tag).Code)
}

func FuzzRequests(f *testing.F) {
	f.Add("/../secret", "gzip;q=", "bytes=0-")
	f.Add("/a/..//engine.wasm", "br,,gzip;q=0.5", "bytes=5-1,-3")

	folder := f.TempDir()
	require.NoError(f, os.WriteFile(filepath.Join(folder, "secret"), []byte("the key"), 0o600))
	require.NoError(f, os.CopyFS(filepath.Join(folder, "page"), named("a/index.html")))
	s := serve(os.DirFS(filepath.Join(folder, "page")))

	f.Fuzz(func(t *testing.T, path, accepted, ranges string) {
		r, w := httptest.NewRequest(http.MethodGet, "/", nil), httptest.NewRecorder()
		r.URL.Path = path
		r.Header.Set("Accept-Encoding", accepted)
		r.Header.Set("Range", ranges)
		s.ServeHTTP(w, r)
		require.Less(t, w.Code, http.StatusInternalServerError)
		require.NotContains(t, w.Body.String(), "the key")
	})
}
