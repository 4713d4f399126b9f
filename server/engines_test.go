package server_test

import (
	"bytes"
	"compress/gzip"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/internal/test/browser"
	"github.com/otpd/otpd/server"
)

// A browser loads files in the ways of Godot's and Unity's loaders, and does not download them a second time.
func TestBrowserLoadsTheExportOfAnEngine(t *testing.T) {
	tier.Integration(t)
	const module = "\x00asm\x01\x00\x00\x00"
	zipped := func(content string) []byte {
		var b bytes.Buffer
		w := gzip.NewWriter(&b)
		_, err := w.Write([]byte(content))
		require.NoError(t, err)
		require.NoError(t, w.Close())
		return b.Bytes()
	}

	s := startSite(t, server.Game{Name: "export", Classes: classes, Page: fstest.MapFS{
		"index.html":              {Data: []byte(`<!doctype html><script src="Build/a.framework.js.gz"></script>`)},
		"Build/a.framework.js.gz": {Data: zipped("var framework = true")},
		"Build/a.wasm.gz":         {Data: zipped(module)},
		"Build/a.wasm.br":         {Data: []byte("\x8b\x03\x80" + module + "\x03")}, // one uncompressed block
		"index.wasm":              {Data: []byte(module)},
		"index.pck":               {Data: []byte(strings.Repeat("a scene ", 1<<19))},
	}})

	b := browser.Start(t)
	for _, limit := range []int{100_000, 500} {
		page := b.Open("http://" + s.Addr() + "/")
		page.Until("window.framework")

		var size int
		page.Eval(`(async () => {
			for (const name of ['index.wasm', 'Build/a.wasm.gz', 'Build/a.wasm.br']) {
				await WebAssembly.instantiateStreaming(fetch(name))
			}
			return (await (await fetch('index.pck')).arrayBuffer()).byteLength
		})()`, &size)
		require.Equal(t, 4<<20, size)

		const pack = "performance.getEntriesByName(location.href + 'index.pck')[0]"
		page.Until(pack)
		page.Eval(pack+".transferSize", &size)
		require.Less(t, size, limit)
	}
}
