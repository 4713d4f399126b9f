package authority

import (
	"crypto/ed25519"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"math/big"
	"time"
)

// Derived returns a self-signed certificate that depends only on a secret and a salt, so that its pin stays the same
// although nothing is stored. Whoever has both can show the certificate.
func Derived(secret string, salt []byte) (tls.Certificate, error) {
	key := ed25519.NewKeyFromSeed(stretch(secret, salt))

	// Ed25519 signs without randomness. The template has no extensions, whose encoding could differ between releases.
	t := &x509.Certificate{
		SerialNumber: big.NewInt(1),
		Subject:      pkix.Name{CommonName: "otpd"},
		NotBefore:    time.Date(1970, 1, 1, 0, 0, 0, 0, time.UTC),
		NotAfter:     time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC), // no end, by RFC 5280
	}
	der, err := x509.CreateCertificate(nil, t, t, key.Public(), key)
	if err != nil {
		return tls.Certificate{}, fmt.Errorf("make a certificate: %w", err)
	}
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}, nil
}
