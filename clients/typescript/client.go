// Package typescript has the client of browsers, compiled, so that a program can serve it to its pages.
package typescript

import (
	"bytes"
	"embed"
)

var (
	//go:embed dist/otpd.js
	clientModule []byte
	//go:embed dist/otpd-predict.js
	predictModule []byte
	//go:embed dist/otpd-tiles.js
	tilesModule []byte
	//go:embed dist/otpd-tiled.js
	tiledModule []byte
)

// Client is the JavaScript module that src is compiled to.
var Client = withoutSourceMap(clientModule)

// Predict is the module for client-side prediction, which only games with inputs load.
var Predict = withoutSourceMap(predictModule)

// Tiles is the module that slides bodies along walls and casts rays, as the Go package tiles does.
var Tiles = withoutSourceMap(tilesModule)

// Tiled is the module that reads the maps of Tiled, as the Go package tiles/tiled does.
var Tiled = withoutSourceMap(tiledModule)

// Package has the files of the npm package @otpd/client: package.json, LICENSE, and the modules with their types and
// source maps in dist.
//
//go:embed package.json LICENSE dist/otpd*.js dist/otpd*.js.map dist/*.d.ts dist/tiled/types.d.ts
var Package embed.FS

// withoutSourceMap removes a module's last line, which names a file that only the npm package has.
func withoutSourceMap(module []byte) []byte {
	code, _, _ := bytes.Cut(module, []byte("//# sourceMappingURL="))
	return code
}
