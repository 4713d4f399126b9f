package static

import (
	"io/fs"
	"time"
)

// copyTime is how much older than its original a precompressed file may be. A copy writes them in any order.
const copyTime = 2 * time.Second

// Outdated reports whether the dates show that a precompressed file is of an earlier build. Embedded files have none.
func Outdated(packed, original fs.FileInfo) bool {
	return original.ModTime().Sub(packed.ModTime()) > copyTime
}

// gzipDiffers reports whether the .gz beside a file was made from other content. Brotli has no checksum, so this also
// has to speak for the .br.
func (s *Server) gzipDiffers(name string) bool {
	if s.stat(name+".gz") == nil {
		return false
	}

	packed, err := s.describe(name + ".gz")
	if err != nil {
		return true
	}

	original, err := s.describe(name)
	if err != nil {
		return true
	}
	return packed.sniffed == "application/x-gzip" && packed.end != original.checksum
}

func (s *Server) describe(name string) (description, error) {
	f, err := open(s.files, name)
	if err != nil {
		return description{}, err
	}
	defer f.Close()

	known, err := s.cache.lookup(f)
	if err != nil {
		return description{}, err
	}
	return known.description, nil
}

// trailer is the end of a gzip file: the CRC-32 and the size of its content, little-endian (RFC 1952, 2.3).
type trailer [8]byte

// Write keeps the last bytes of all that is written.
func (t *trailer) Write(p []byte) (int, error) {
	last := p[max(0, len(p)-len(t)):]
	kept := copy(t[:], t[len(last):])
	copy(t[kept:], last)
	return len(p), nil
}
