package evolve

import (
	"bytes"
	"crypto/sha256"
	"regexp"
	"slices"
	"strings"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
)

// SkippingFingerprints returns the fingerprints that releases compute which do not know all
// guarded keywords of the schema: without the newest one, without the two newest, and so on.
func SkippingFingerprints(s *do.Schema) (sums [][32]byte) {
	text := private.FingerprintedText(s)
	for _, word := range slices.Backward(strings.Fields(Guarded(s).String())) {
		comment := regexp.QuoteMeta(" "+decl.GuardedOpen+word) + `(="[^"]*")? ` + `\*/`
		text = regexp.MustCompile(comment).ReplaceAll(text, nil)
		sums = append(sums, sha256.Sum256(text))
	}
	return sums
}

// Guarded returns the guarded keywords that a schema has. do/guard.go explains the guard.
func Guarded(s *do.Schema) fields.Words { return private.Guarded(s) }

// rightLines matches the rights of operators in the text of a schema.
var rightLines = regexp.MustCompile("(?m)^" + regexp.QuoteMeta(decl.RightMark) + ".*\n")

// ForClients returns the text of a cluster's schema as clients are told it: Unguarded, and without operator=.
func ForClients(s *do.Schema) []byte { return rightLines.ReplaceAll(Unguarded(s), nil) }

// Unguarded returns the text of a cluster's schema as programs are told it. It has no guard, so that those which do not
// know all keywords can read it.
func Unguarded(s *do.Schema) []byte {
	guard := decl.GuardLine(Guarded(s))
	if guard == "" {
		return s.Text()
	}
	return bytes.Replace(s.Text(), []byte("\n"+guard), []byte("\n"), 1)
}
