// Package authority makes the certificates of a cluster, and checks certificates by a pin. An authority is an ECDSA key with a self-signed
// certificate. Whoever knows the SHA-256 of that, its pin, recognises everybody to whom the authority has given a certificate.
package authority

import (
	"crypto"
	"crypto/aes"
	"crypto/cipher"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"math/big"
	"net"
	"time"

	"golang.org/x/crypto/argon2"
)

// lifetime is that of an authority: it ends with its cluster, not by a date that nobody remembers.
const lifetime = 100 * 365 * 24 * time.Hour

// Clocks differ, also by time zones, so a certificate is valid before it is made. Browsers count that time, too: see
// transport.DevLifetime.
const (
	early     = 12 * time.Hour
	veryEarly = 365 * 24 * time.Hour // of an authority, and what lives as long
)

// Authority issues certificates.
type Authority struct {
	cert *x509.Certificate
	key  crypto.Signer
}

// New makes an authority with a new key.
func New(now time.Time) (*Authority, error) {
	made, err := sign(nil, &x509.Certificate{
		Subject:   pkix.Name{CommonName: "otpd cluster"},
		NotBefore: now.Add(-veryEarly), NotAfter: now.Add(lifetime),
		IsCA: true, KeyUsage: x509.KeyUsageCertSign,
	})
	if err != nil {
		return nil, err
	}
	return &Authority{made.Leaf, made.PrivateKey.(crypto.Signer)}, nil
}

// Pin is the SHA-256 of the authority's certificate.
func (a *Authority) Pin() [sha256.Size]byte { return sha256.Sum256(a.cert.Raw) }

// Issue makes a certificate for hosts, given as names or addresses, with that of the authority behind it. It is valid for as long as
// the authority if life is 0.
func (a *Authority) Issue(now time.Time, life time.Duration, hosts ...string) (tls.Certificate, error) {
	t := leaf("otpd", hosts)
	t.NotBefore, t.NotAfter = a.cert.NotBefore, a.cert.NotAfter
	if life > 0 {
		t.NotBefore, t.NotAfter = now.Add(-early), now.Add(life)
	}
	return sign(a, t)
}

// SelfSigned makes a certificate for hosts that no authority has signed. Clients must pin it.
func SelfSigned(now time.Time, life time.Duration, hosts ...string) (tls.Certificate, error) {
	t := leaf("otpd development", hosts)
	t.NotBefore, t.NotAfter = now.Add(-early), now.Add(life)
	return sign(nil, t)
}

func leaf(name string, hosts []string) *x509.Certificate {
	t := &x509.Certificate{
		Subject:     pkix.Name{CommonName: name},
		KeyUsage:    x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	for _, h := range hosts {
		if ip := net.ParseIP(h); ip != nil {
			t.IPAddresses = append(t.IPAddresses, ip)
		} else {
			t.DNSNames = append(t.DNSNames, h)
		}
	}
	return t
}

// sign completes a certificate with a new key (ECDSA P-256, which browsers demand where they know the pin). by is nil if it signs itself.
func sign(by *Authority, t *x509.Certificate) (tls.Certificate, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return tls.Certificate{}, fmt.Errorf("make a certificate: %w", err)
	}
	if t.SerialNumber, err = rand.Int(rand.Reader, new(big.Int).Lsh(big.NewInt(1), 120)); err != nil {
		return tls.Certificate{}, fmt.Errorf("make a certificate: %w", err)
	}
	t.BasicConstraintsValid = true
	parent, signer := t, crypto.Signer(key)
	if by != nil {
		parent, signer = by.cert, by.key
	}
	der, err := x509.CreateCertificate(rand.Reader, t, parent, &key.PublicKey, signer)
	if err != nil {
		return tls.Certificate{}, fmt.Errorf("make a certificate: %w", err)
	}
	made := tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}
	if by != nil {
		made.Certificate = append(made.Certificate, by.cert.Raw)
	}
	if made.Leaf, err = x509.ParseCertificate(der); err != nil {
		return tls.Certificate{}, fmt.Errorf("make a certificate: %w", err)
	}
	return made, nil
}

// ErrPin says that a certificate is not the pinned one, nor issued by it.
var ErrPin = errors.New("the certificate is not the pinned one")

// Pinned returns the TLS configuration of a client that accepts the certificate with that pin, and those that it has signed, while they are
// valid. Their names do not matter: the pin says who they are.
func Pinned(pin [sha256.Size]byte) *tls.Config {
	return &tls.Config{
		MinVersion:         tls.VersionTLS13,
		InsecureSkipVerify: true, // the pin replaces the check of the chain
		VerifyConnection:   func(cs tls.ConnectionState) error { return check(cs.PeerCertificates, pin) },
	}
}

// Mutual returns the TLS configuration of both sides of a connection between two who have a certificate of the same authority.
func Mutual(own tls.Certificate) *tls.Config {
	c := Pinned(Root(own))
	c.Certificates = []tls.Certificate{own}
	c.ClientAuth = tls.RequireAnyClientCert // which VerifyConnection checks
	return c
}

// Root returns the pin of the authority that has issued a certificate.
func Root(cert tls.Certificate) [sha256.Size]byte {
	if len(cert.Certificate) == 0 {
		return [sha256.Size]byte{}
	}
	return sha256.Sum256(cert.Certificate[len(cert.Certificate)-1])
}

// check checks the certificates that the other side has shown, its own first.
func check(shown []*x509.Certificate, pin [sha256.Size]byte) error {
	if len(shown) == 0 {
		return ErrPin
	}
	for i, c := range shown {
		if sha256.Sum256(c.Raw) != pin {
			continue
		}
		if i > 0 {
			if err := shown[0].CheckSignatureFrom(c); err != nil {
				return fmt.Errorf("%w: %w", ErrPin, err)
			}
		}
		if now := time.Now(); now.Before(shown[0].NotBefore) || now.After(shown[0].NotAfter) {
			return fmt.Errorf("%w: valid from %s to %s", ErrPin, shown[0].NotBefore, shown[0].NotAfter)
		}
		return nil
	}
	return ErrPin
}

// ErrSecret says that an authority was sealed with another secret.
var ErrSecret = errors.New("it was sealed with another secret")

// Kinds of the PEM blocks of a sealed authority. The bytes of sealedKey are a salt, a nonce, and the PKCS #8 key in AES-256-GCM.
const (
	sealedCert = "CERTIFICATE"
	sealedKey  = "SEALED PRIVATE KEY"
	saltLen    = 16
)

// Seal returns the authority as text that only Open with the same secret can read.
func (a *Authority) Seal(secret string) (string, error) {
	key, err := x509.MarshalPKCS8PrivateKey(a.key)
	if err != nil {
		return "", fmt.Errorf("seal an authority: %w", err)
	}
	salt := make([]byte, saltLen)
	_, _ = rand.Read(salt) // never fails
	box, err := locked(secret, salt)
	if err != nil {
		return "", fmt.Errorf("seal an authority: %w", err)
	}
	text := pem.EncodeToMemory(&pem.Block{Type: sealedCert, Bytes: a.cert.Raw})
	text = append(text, pem.EncodeToMemory(&pem.Block{Type: sealedKey, Bytes: box.Seal(salt, nil, key, a.cert.Raw)})...)
	return string(text), nil
}

// Open reads what Seal has written. With another secret the error is ErrSecret.
func Open(text, secret string) (*Authority, error) {
	cert, rest := pem.Decode([]byte(text))
	key, _ := pem.Decode(rest)
	if cert == nil || key == nil || cert.Type != sealedCert || key.Type != sealedKey || len(key.Bytes) < saltLen {
		return nil, errors.New("open an authority: it is damaged")
	}
	box, err := locked(secret, key.Bytes[:saltLen])
	if err != nil {
		return nil, fmt.Errorf("open an authority: %w", err)
	}
	plain, err := box.Open(nil, nil, key.Bytes[saltLen:], cert.Bytes)
	if err != nil {
		return nil, fmt.Errorf("open an authority: %w", ErrSecret)
	}
	a := &Authority{}
	if a.cert, err = x509.ParseCertificate(cert.Bytes); err != nil {
		return nil, fmt.Errorf("open an authority: %w", err)
	}
	parsed, err := x509.ParsePKCS8PrivateKey(plain)
	if err != nil {
		return nil, fmt.Errorf("open an authority: %w", err)
	}
	var ok bool
	if a.key, ok = parsed.(crypto.Signer); !ok {
		return nil, errors.New("open an authority: its key cannot sign")
	}
	return a, nil
}

// stretch returns 32 bytes for a secret, which people may have chosen: so it takes as much work as a password (OWASP's
// minimum for argon2id).
func stretch(secret string, salt []byte) []byte {
	return argon2.IDKey([]byte(secret), salt, 2, 19456, 1, 32)
}

// locked returns the cipher for a secret.
func locked(secret string, salt []byte) (cipher.AEAD, error) {
	block, err := aes.NewCipher(stretch(secret, salt))
	if err != nil {
		return nil, err
	}
	return cipher.NewGCMWithRandomNonce(block)
}
