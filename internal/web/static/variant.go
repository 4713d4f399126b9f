package static

import (
	"mime"
	"net/http"
	"path"
	"slices"
	"strconv"
	"strings"
)

// variant is the file that answers a request.
type variant struct {
	name   string
	kind   string // its Content-Type; empty: the content has to tell
	coding string // its Content-Encoding, or empty
}

// codings are those of precompressed files, the best first.
var codings = []struct{ name, suffix string }{{"br", ".br"}, {"gzip", ".gz"}}

// decodedByBrowser are the files that Unity asks for by their compressed names, and expects the browser to decode.
// A page that asks for any other .gz or .br file wants its bytes.
var decodedByBrowser = []string{".js", ".wasm", ".data", ".symbols.json"}

const binary = "application/octet-stream"

// choose returns the best variant of a file that the sender of a request can read.
func (s *Server) choose(name string, r *http.Request) (v variant, found bool) {
	original := s.stat(name)
	kind := typeOf(name)

	for _, c := range codings {
		inner, isPacked := strings.CutSuffix(name, c.suffix)
		endsWith := func(suffix string) bool { return strings.HasSuffix(inner, suffix) }
		if isPacked && slices.ContainsFunc(decodedByBrowser, endsWith) {
			return variant{name: name, kind: typeOf(inner), coding: c.name}, original != nil
		}
	}

	for _, c := range codings {
		packed := s.stat(name + c.suffix)
		switch {
		case packed == nil || !Accepts(r, c.name):
			continue
		case original != nil && (!mayEncode(r, c.name) || Outdated(packed, original) || s.gzipDiffers(name)):
			continue
		case kind == "":
			kind = binary
		}
		return variant{name: name + c.suffix, kind: kind, coding: c.name}, true
	}

	return variant{name: name, kind: kind}, original != nil
}

// mayEncode reports whether an answer should have a coding. A part of a compressed file could not be decoded.
func mayEncode(r *http.Request, coding string) bool {
	return r.Header.Get("Range") == "" && Accepts(r, coding)
}

// Accepts reports whether the Accept-Encoding of a request names a coding (RFC 9110, 12.5.3).
func Accepts(r *http.Request, coding string) bool {
	header := strings.Join(r.Header.Values("Accept-Encoding"), ",")
	for entry := range strings.SplitSeq(strings.ToLower(strings.ReplaceAll(header, " ", "")), ",") {
		if name, weight, weighted := strings.Cut(entry, ";q="); name == coding {
			q, _ := strconv.ParseFloat(weight, 64) // an invalid weight counts as 0
			return !weighted || q > 0
		}
	}
	return false
}

// types has the files of web games. Package mime asks the system, whose table is missing in a container, and which
// any program may change on Windows.
var types = map[string]string{
	".html": "text/html; charset=utf-8",
	".css":  "text/css; charset=utf-8",
	".js":   "text/javascript; charset=utf-8",
	".mjs":  "text/javascript; charset=utf-8",
	".txt":  "text/plain; charset=utf-8",
	".wasm": "application/wasm",

	".json":        "application/json",
	".map":         "application/json",
	".webmanifest": "application/manifest+json",

	// Tiled
	".tmj": "application/json",
	".tsj": "application/json",
	".tmx": "application/xml",
	".tsx": "application/xml",

	// Godot and Unity
	".pck":      binary,
	".data":     binary,
	".bundle":   binary,
	".unityweb": binary,

	".svg":  "image/svg+xml",
	".ico":  "image/vnd.microsoft.icon",
	".ktx2": "image/ktx2",
	".gltf": "model/gltf+json",
	".glb":  "model/gltf-binary",

	".mp3":  "audio/mpeg",
	".m4a":  "audio/mp4",
	".ogg":  "audio/ogg",
	".opus": "audio/ogg",
	".wav":  "audio/wav",
	".mp4":  "video/mp4",
	".webm": "video/webm",

	".otf":   "font/otf",
	".ttf":   "font/ttf",
	".woff":  "font/woff",
	".woff2": "font/woff2",

	".br":  "application/x-brotli",
	".gz":  "application/gzip",
	".zip": "application/zip",
}

// typeOf returns the Content-Type for the name of a file, or nothing if the name does not tell.
func typeOf(name string) string {
	extension := strings.ToLower(path.Ext(name))
	if kind, ok := types[extension]; ok {
		return kind
	}
	return mime.TypeByExtension(extension)
}

// packedTypes are the beginnings of the types that have a compression of their own.
var packedTypes = []string{
	"image/png", "image/jpeg", "image/gif", "image/webp", "image/avif", "audio/", "video/", "font/woff",
	"application/zip", "application/gzip", "application/x-brotli",
}

// compressible reports whether it is worth trying to compress a file of that type.
func compressible(kind string) bool {
	return !slices.ContainsFunc(packedTypes, func(prefix string) bool { return strings.HasPrefix(kind, prefix) })
}
