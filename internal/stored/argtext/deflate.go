package argtext

import (
	"bytes"
	"compress/flate"
	"encoding/base64"
	"io"
	"strings"
)

const deflatedPrefix = "deflated:"

// Deflate returns the compressed form of an argument.
func Deflate(text []byte) []byte {
	// The level is valid, and writes to a buffer do not fail.
	var packed bytes.Buffer
	w, _ := flate.NewWriter(&packed, flate.DefaultCompression)
	_, _ = w.Write(text)
	_ = w.Close()

	return base64.StdEncoding.AppendEncode([]byte(deflatedPrefix), packed.Bytes())
}

// inflate undoes Deflate, and returns the other forms as they are. The limit of the column bounds the result, since
// DEFLATE expands by a factor of about 1,000 at most.
func inflate(stored string) (string, error) {
	digits, ok := strings.CutPrefix(stored, deflatedPrefix)
	if !ok {
		return stored, nil
	}

	packed, err := base64.StdEncoding.DecodeString(digits)
	if err != nil {
		return "", err
	}
	text, err := io.ReadAll(flate.NewReader(bytes.NewReader(packed)))
	return string(text), err
}
