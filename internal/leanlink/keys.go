package leanlink

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"strings"
	"sync"
)

// expand is HKDF-Expand-Label of TLS 1.3 (RFC 8446, 7.1) without a context.
func expand(secret []byte, label string, n int) ([]byte, error) {
	info := binary.BigEndian.AppendUint16(nil, uint16(n))
	info = append(info, byte(len("tls13 ")+len(label)))
	info = append(info, "tls13 "+label...)
	return hkdf.Expand(sha256.New, secret, string(append(info, 0)), n)
}

// packetKeys protect the packets of one direction in one key phase (RFC 9001, 5).
type packetKeys struct {
	secret []byte
	aead   cipher.AEAD
	iv     []byte
}

func newPacketKeys(secret []byte) (*packetKeys, error) {
	key, err := expand(secret, "quic key", 16)
	if err != nil {
		return nil, err
	}
	k := &packetKeys{secret: secret}
	if k.iv, err = expand(secret, "quic iv", 12); err != nil {
		return nil, err
	}
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	k.aead, err = cipher.NewGCM(block)
	return k, err
}

// next are the keys of the next phase (RFC 9001, 6).
func (k *packetKeys) next() (*packetKeys, error) {
	secret, err := expand(k.secret, "quic ku", sha256.Size)
	if err != nil {
		return nil, err
	}
	return newPacketKeys(secret)
}

// nonce is that of a packet. dst has room for it.
func (k *packetKeys) nonce(dst *[12]byte, number uint64) []byte {
	copy(dst[:], k.iv)
	binary.BigEndian.PutUint64(dst[4:], binary.BigEndian.Uint64(dst[4:])^number)
	return dst[:]
}

// headerKey is the cipher that hides packet numbers. It is the same in all key phases.
func headerKey(secret []byte) (cipher.Block, error) {
	key, err := expand(secret, "quic hp", 16)
	if err != nil {
		return nil, err
	}
	return aes.NewCipher(key)
}

// keyLog is a tls.Config.KeyLogWriter that keeps the secrets of application data.
type keyLog struct {
	mu   sync.Mutex
	from map[string][]byte // by label. Guarded by mu.
}

// Write is called with whole lines: label, client random, secret.
func (k *keyLog) Write(p []byte) (int, error) {
	if f := strings.Fields(string(p)); len(f) == 3 {
		secret, err := hex.DecodeString(f[2])
		if err != nil {
			return 0, err
		}
		k.mu.Lock()
		defer k.mu.Unlock()
		if k.from == nil {
			k.from = map[string][]byte{}
		}
		k.from[f[0]] = secret
	}
	return len(p), nil
}

// secrets are those of what the client and the server send.
func (k *keyLog) secrets() (client, server []byte, err error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	client, server = k.from["CLIENT_TRAFFIC_SECRET_0"], k.from["SERVER_TRAFFIC_SECRET_0"]
	if len(client) != sha256.Size || len(server) != sha256.Size {
		return nil, nil, fmt.Errorf("leanlink: the handshake gave no secrets of %d bytes", sha256.Size)
	}
	return client, server, nil
}
