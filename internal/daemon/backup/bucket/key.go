package bucket

import (
	"errors"
	"strings"

	"filippo.io/age"
)

// PublicKey encrypts backups.
type PublicKey struct{ recipient age.Recipient }

// SecretKey decrypts the backups of its PublicKey.
type SecretKey struct{ identity age.Identity }

// NewKeys returns a new pair of keys, as text.
func NewKeys() (public, secret string, err error) {
	identity, err := age.GenerateHybridIdentity()
	if err != nil {
		return "", "", err
	}
	return identity.Recipient().String(), identity.String(), nil
}

// ParsePublicKey reads a key such as age1pq1…. Its errors do not quote the text, which may be the secret key.
func ParsePublicKey(text string) (PublicKey, error) {
	text = strings.TrimSpace(text)
	recipient, err := age.ParseHybridRecipient(text)

	switch {
	case err == nil:
		return PublicKey{recipient}, nil
	case text == "":
		return PublicKey{}, errors.New("backup_to needs it: run otpd backup --new-key on your own machine")
	case strings.Contains(strings.ToUpper(text), "AGE-SECRET-KEY"):
		return PublicKey{}, errors.New("this is the secret key, which belongs in your password manager: " +
			"use the public key, which begins with age1pq1")
	}
	return PublicKey{}, errors.New("want the whole long line from otpd backup --new-key that begins with age1pq1")
}

// ParseSecretKey reads a key such as AGE-SECRET-KEY-PQ-1…. Its errors do not quote the text.
func ParseSecretKey(text string) (SecretKey, error) {
	identity, err := age.ParseHybridIdentity(strings.TrimSpace(text))
	if err != nil {
		return SecretKey{}, errors.New("this is not a secret key: " +
			"want the 77 characters from otpd backup --new-key that begin with AGE-SECRET-KEY-PQ-1")
	}
	return SecretKey{identity}, nil
}
