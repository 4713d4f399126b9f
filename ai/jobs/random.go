package jobs

import (
	cryptorand "crypto/rand"
	"encoding/binary"
	"math/rand/v2"
)

// random returns a generator that reads crypto/rand. Unlike the one of math/rand, a simulation can seed that (testing/cryptotest).
func random() *rand.Rand { return rand.New(systemSource{}) }

type systemSource struct{}

func (systemSource) Uint64() uint64 {
	var b [8]byte
	_, _ = cryptorand.Read(b[:]) // it never fails
	return binary.BigEndian.Uint64(b[:])
}
