package daemon

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/do/dc"
)

// pageFile is a file that pages load at each start. It is compressed once, and a browser that has it only asks whether it has changed.
type pageFile struct {
	kind          string
	plain, zipped []byte
	tag           string
}

func newPageFile(kind string, content []byte) *pageFile {
	var zipped bytes.Buffer
	w := gzip.NewWriter(&zipped)
	_, _ = w.Write(content) // a buffer never fails
	_ = w.Close()
	sum := sha256.Sum256(content)
	return &pageFile{kind: kind, plain: content, zipped: zipped.Bytes(), tag: hex.EncodeToString(sum[:16])}
}

// ServeHTTP implements http.Handler.
func (f *pageFile) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	content, tag := f.plain, f.tag
	if acceptsGzip(r.Header.Get("Accept-Encoding")) {
		content, tag = f.zipped, tag+"-gzip"
		w.Header().Set("Content-Encoding", "gzip")
	}
	w.Header().Set("Content-Type", f.kind)
	w.Header().Set("Cache-Control", "no-cache") // a stale schema or library must never be used
	w.Header().Set("Vary", "Accept-Encoding")
	w.Header().Set("ETag", `"`+tag+`"`)
	http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(content))
}

// acceptsGzip reads an Accept-Encoding header (RFC 9110, 12.5.3).
func acceptsGzip(header string) bool {
	for coding := range strings.SplitSeq(strings.ToLower(strings.ReplaceAll(header, " ", "")), ",") {
		if name, weight, weighted := strings.Cut(coding, ";q="); name == "gzip" {
			q, _ := strconv.ParseFloat(weight, 64)
			return !weighted || q > 0
		}
	}
	return false
}

// schemaFile makes /schema.json once for each schema. It is safe for concurrent use.
type schemaFile struct {
	mu sync.Mutex
	// Guarded by mu.
	schema *do.Schema
	file   *pageFile
}

// of returns the file of a schema, which is nil until the agent has one.
func (f *schemaFile) of(s *do.Schema) (*pageFile, error) {
	if s == nil {
		return nil, errNoSchema
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if s != f.schema {
		content, err := dc.BrowserSchema(s)
		if err != nil {
			return nil, err
		}
		f.schema, f.file = s, newPageFile("application/json", content)
	}
	return f.file, nil
}
