package accounts

import (
	"cmp"
	"crypto/subtle"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"golang.org/x/crypto/argon2"
)

// ErrHash is wrapped by errors about a stored hash that is malformed or exceeds the limits below.
var ErrHash = errors.New("not a password hash")

// Params are the cost of a hash. The zero value is the default.
type Params struct {
	Memory  uint32 // KiB; 0: 19456
	Time    uint32 // passes; 0: 2
	Threads uint8  // 0: 1
}

// Cheap are parameters for tests and demos: a hash takes well under a millisecond and protects nobody.
func Cheap() Params { return Params{Memory: 64, Time: 1, Threads: 1} }

// Limits for configured and stored hashes, so that checking one cannot exhaust the process.
const (
	maxMemory  = 1 << 20 // KiB
	maxTime    = 64
	maxThreads = 64
	saltBytes  = 16
	keyBytes   = 32
)

// withDefaults replaces zeros by OWASP's minimum for argon2id.
func (p Params) withDefaults() Params {
	p.Memory = cmp.Or(p.Memory, 19456)
	p.Time = cmp.Or(p.Time, 2)
	p.Threads = cmp.Or(p.Threads, 1)
	return p
}

// validate checks the bounds; 8 KiB per thread is the least that argon2 works with (RFC 9106, 3.1).
func (p Params) validate() error {
	if p.Time < 1 || p.Time > maxTime || p.Threads < 1 || p.Threads > maxThreads ||
		p.Memory < 8*uint32(p.Threads) || p.Memory > maxMemory {
		return fmt.Errorf("%w: m=%d,t=%d,p=%d is out of bounds (m: 8 KiB per thread to %d, t: 1 to %d, p: 1 to %d)",
			ErrHash, p.Memory, p.Time, p.Threads, maxMemory, maxTime, maxThreads)
	}
	return nil
}

// hash is a password hash with its parameters.
type hash struct {
	params Params
	salt   []byte
	key    []byte
}

// newHash hashes a password.
func newHash(password string, p Params, salt []byte) hash {
	return hash{p, salt, derive(password, p, salt, keyBytes)}
}

func derive(password string, p Params, salt []byte, n int) []byte {
	return argon2.IDKey([]byte(password), salt, p.Time, p.Memory, p.Threads, uint32(n))
}

// matches hashes a password again and compares in constant time.
func (h hash) matches(password string) bool {
	return subtle.ConstantTimeCompare(derive(password, h.params, h.salt, len(h.key)), h.key) == 1
}

// String returns the PHC form: $argon2id$v=19$m=19456,t=2,p=1$salt$key, the last two in base64 without padding.
func (h hash) String() string {
	enc := base64.RawStdEncoding.Strict()
	return fmt.Sprintf("$argon2id$v=%d$m=%d,t=%d,p=%d$%s$%s", argon2.Version,
		h.params.Memory, h.params.Time, h.params.Threads, enc.EncodeToString(h.salt), enc.EncodeToString(h.key))
}

// parseHash parses exactly what String returns. Errors wrap ErrHash and contain no part of the hash.
func parseHash(s string) (hash, error) {
	parts := strings.Split(s, "$")
	if len(parts) != 6 || parts[0] != "" {
		return hash{}, fmt.Errorf("%w: %d parts", ErrHash, len(parts))
	}
	if parts[1] != "argon2id" || parts[2] != "v="+strconv.Itoa(argon2.Version) {
		return hash{}, fmt.Errorf("%w: want argon2id of version %d", ErrHash, argon2.Version)
	}
	p, err := parseParams(parts[3])
	if err != nil {
		return hash{}, err
	}
	h := hash{params: p}
	enc := base64.RawStdEncoding.Strict()
	if h.salt, err = enc.DecodeString(parts[4]); err != nil || len(h.salt) < 8 || len(h.salt) > 64 {
		return hash{}, fmt.Errorf("%w: salt", ErrHash)
	}
	if h.key, err = enc.DecodeString(parts[5]); err != nil || len(h.key) < 16 || len(h.key) > 64 {
		return hash{}, fmt.Errorf("%w: key", ErrHash)
	}
	if h.String() != s {
		// The base64 decoder ignores line breaks.
		return hash{}, fmt.Errorf("%w: not in canonical form", ErrHash)
	}
	return h, nil
}

// parseParams reads m=..,t=..,p=.. in this order.
func parseParams(s string) (Params, error) {
	var v [3]uint64
	words := strings.Split(s, ",")
	if len(words) != len(v) {
		return Params{}, fmt.Errorf("%w: %d parameters", ErrHash, len(words))
	}
	for i, bits := range [...]int{32, 32, 8} {
		name := "mtp"[i : i+1]
		digits, ok := strings.CutPrefix(words[i], name+"=")
		n, err := strconv.ParseUint(digits, 10, bits)
		if !ok || err != nil || strconv.FormatUint(n, 10) != digits {
			return Params{}, fmt.Errorf("%w: parameter %s", ErrHash, name)
		}
		v[i] = n
	}
	p := Params{uint32(v[0]), uint32(v[1]), uint8(v[2])}
	return p, p.validate()
}

// hasher makes and checks hashes. Callers of make and check limit themselves by a workQueue.
// Its methods are safe for concurrent use.
type hasher struct {
	// Set before use, then read-only.
	params Params
	random io.Reader
	decoy  hash // checked for unknown names; no password matches it
}

func newHasher(p Params, random io.Reader) (*hasher, error) {
	p = p.withDefaults()
	if err := p.validate(); err != nil {
		return nil, fmt.Errorf("accounts: %w", err)
	}
	h := &hasher{params: p, random: random}
	var err error
	if h.decoy.salt, err = h.bytes(saltBytes); err != nil {
		return nil, err
	}
	// The key is random instead of derived, so no password matches.
	h.decoy.params = p
	h.decoy.key, err = h.bytes(keyBytes)
	return h, err
}

func (h *hasher) bytes(n int) ([]byte, error) {
	b := make([]byte, n)
	if _, err := io.ReadFull(h.random, b); err != nil {
		return nil, fmt.Errorf("accounts: random bytes: %w", err)
	}
	return b, nil
}

// hashToCheck parses a stored hash. Without one it returns the decoy, which takes as long to check.
func (h *hasher) hashToCheck(stored string) (hash, error) {
	if stored == "" {
		return h.decoy, nil
	}
	return parseHash(stored)
}

// need is the memory for checking a password and hashing it again, in KiB.
func (h *hasher) need(want hash) uint64 { return uint64(max(want.params.Memory, h.params.Memory)) }

// make hashes a password.
func (h *hasher) make(password string) (string, error) {
	salt, err := h.bytes(saltBytes)
	if err != nil {
		return "", err
	}
	return newHash(password, h.params, salt).String(), nil
}

// checkResult is the outcome of a password check.
type checkResult struct {
	ok       bool
	rehashed string // a new hash to store, if the cost has been reconfigured
}

// check compares a password with a result of hashToCheck.
func (h *hasher) check(want hash, password string) (v checkResult, err error) {
	v.ok = want.matches(password)
	if v.ok && want.params != h.params {
		v.rehashed, err = h.make(password)
	}
	return v, err
}
