package main

import (
	"fmt"
	"net/http"
	"os"
	"strings"

	"github.com/otpd/otpd/clients/typescript"
)

// joinByArgument supports the command line "chat JOIN-URL" of earlier releases. It joins that daemon, and serves the page at
// http://127.0.0.1:8000. A game of your own does not need this file.
func joinByArgument() {
	if len(os.Args) != 2 || strings.HasPrefix(os.Args[1], "-") {
		return
	}
	os.Args[1] = "--join=" + os.Args[1]
	files := http.FileServerFS(page)
	site := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Path == "/otpd.js":
			w.Header().Set("Content-Type", "text/javascript")
			_, _ = w.Write(typescript.Client) // the browser may be gone
		case !r.URL.Query().Has("server"):
			http.Redirect(w, r, "?server=http://127.0.0.1:7198", http.StatusFound)
		default:
			files.ServeHTTP(w, r)
		}
	})
	go func() { fmt.Fprintln(os.Stderr, http.ListenAndServe("127.0.0.1:8000", site)) }()
}
