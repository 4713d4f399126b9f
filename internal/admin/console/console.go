// Package console has the web console: a page that uses the admin API, and nothing else of the daemon. Its files are ES modules, which
// browsers run as they are. scripts/console.sh checks their types against the shapes in package api.
//
// Read page/main.js first. views.js lists the views, api.js the routes that they use, and route.js keeps all state in the address.
// page/lib is bundled from npm packages, and has their licences.
package console

import (
	"embed"
	"io/fs"
	"net/http"
)

// Path is where the page is served. The page finds the API relative to it.
const Path = "/console/"

//go:embed page
var files embed.FS

// Handler serves the page's files below Path. They say nothing about the world, so they need no login.
func Handler() http.Handler {
	page, _ := fs.Sub(files, "page") // the name is valid
	serve := http.StripPrefix(Path, http.FileServerFS(page))
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Cache-Control", "no-cache") // modules of two releases must not meet after an update
		serve.ServeHTTP(w, r)
	})
}
