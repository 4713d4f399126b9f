package leanlink

import (
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/quic-go/quic-go"

	"github.com/otpd/otpd/internal/transport"
)

// idLen is the length of connection ids, of both sides: that of package link for the server, and ours to choose.
const idLen = 8

// longHeader is set in the first byte of packets of the handshake.
const longHeader = 0x80

// window is what the server may send without being allowed more: a Conn never says anything about it.
const window = 1 << 32

// handshake is the net.PacketConn that quic-go has for one Conn. It sees only the packets of the handshake.
type handshake struct {
	c    *Conn
	in   chan []byte
	stop chan struct{}
	once sync.Once
}

// GenerateConnectionID returns ids that begin with the number of the Conn.
func (h *handshake) GenerateConnectionID() (quic.ConnectionID, error) {
	id := binary.BigEndian.AppendUint32(nil, h.c.number)
	h.c.mu.Lock()
	h.c.ids++
	id = binary.BigEndian.AppendUint32(id, h.c.ids)
	h.c.mu.Unlock()
	return quic.ConnectionIDFromBytes(id), nil
}

func (h *handshake) ConnectionIDLen() int { return idLen }

func (h *handshake) ReadFrom(p []byte) (int, net.Addr, error) {
	select {
	case b := <-h.in:
		return copy(p, b), h.c.remote, nil
	case <-h.stop:
		return 0, nil, os.ErrDeadlineExceeded
	}
}

// WriteTo sends packets of the handshake, and notes the server's id in them. Others are the Conn's business, and after the handshake all are.
//
// What comes may have another id: a busy server can answer two packets of a client as if they were of two clients.
func (h *handshake) WriteTo(p []byte, _ net.Addr) (int, error) {
	if len(p) > 0 && p[0]&longHeader != 0 && h.c.greeting.Load() == h {
		h.c.mu.Lock()
		h.c.server = append(h.c.server[:0], p[6:6+p[5]]...)
		h.c.mu.Unlock()
		return h.c.socket.udp.WriteTo(p, h.c.remote)
	}
	return len(p), nil
}

func (h *handshake) LocalAddr() net.Addr { return h.c.socket.udp.LocalAddr() }

// SetReadDeadline ends the reader: quic-go sets one for nothing else.
func (h *handshake) SetReadDeadline(t time.Time) error {
	if !t.IsZero() {
		h.once.Do(func() { close(h.stop) })
	}
	return nil
}

func (h *handshake) Close() error                     { return nil }
func (h *handshake) SetDeadline(time.Time) error      { return errors.ErrUnsupported }
func (h *handshake) SetWriteDeadline(time.Time) error { return errors.ErrUnsupported }
func (h *handshake) SetReadBuffer(int) error          { return nil }
func (h *handshake) SetWriteBuffer(int) error         { return nil }

// greeted passes packets of the handshake to quic-go. Behind them may be one for the Conn.
func (c *Conn) greeted(b []byte) {
	n := 0
	for n < len(b) && b[n]&longHeader != 0 {
		size := longPacket(b[n:])
		if size == 0 {
			return
		}
		n += size
	}
	if h := c.greeting.Load(); h != nil {
		select {
		case h.in <- append([]byte(nil), b[:n]...):
		default: // it is repeated
		}
	}
	if n < len(b) {
		c.packet(b[n:])
	}
}

// longPacket returns the length of a packet with a long header (RFC 9000, 17.2); 0: it is none.
func longPacket(b []byte) int {
	const initial, retry = 0, 3
	r := &reader{b: b}
	kind := b[0] >> 4 & 3
	r.bytes(5)
	for range 2 {
		if l := r.bytes(1); len(l) == 1 {
			r.bytes(uint64(l[0]))
		}
	}
	if kind == retry {
		return len(b)
	}
	if kind == initial {
		r.bytes(r.number())
	}
	r.bytes(r.number())
	if r.err != nil {
		return 0
	}
	return len(b) - len(r.b)
}

// greet does the handshake, and returns when the server has confirmed it.
func (c *Conn) greet(ctx context.Context, tlsConf *tls.Config) (err error) {
	h := &handshake{c: c, in: make(chan []byte, 64), stop: make(chan struct{})}
	c.greeting.Store(h)
	tr := &quic.Transport{Conn: h, ConnectionIDGenerator: h}
	defer func() { err = errors.Join(err, tr.Close()) }()
	log := new(strings.Builder) // it has both secrets when Dial returns
	tlsConf = tlsConf.Clone()
	tlsConf.NextProtos, tlsConf.KeyLogWriter = []string{transport.ALPN}, log
	if tlsConf.ServerName == "" {
		tlsConf.ServerName = c.remote.IP.String()
	}
	conn, err := tr.Dial(ctx, c.remote, tlsConf, &quic.Config{
		InitialPacketSize: 1200, HandshakeIdleTimeout: 5 * time.Second, EnableDatagrams: true,
		InitialStreamReceiveWindow: window, MaxStreamReceiveWindow: window,
		InitialConnectionReceiveWindow: window, MaxConnectionReceiveWindow: window,
	})
	if err != nil {
		return err
	}
	defer func() {
		c.greeting.Store(nil)
		_ = conn.CloseWithError(0, "") // the server does not hear it
	}()
	state := conn.ConnectionState()
	if state.TLS.CipherSuite != tls.TLS_AES_128_GCM_SHA256 {
		return fmt.Errorf("leanlink: the server chose %s: want AES", tls.CipherSuiteName(state.TLS.CipherSuite))
	}
	c.datagrams = state.SupportsDatagrams.Local && state.SupportsDatagrams.Remote
	client, server := secret(log.String(), "CLIENT_TRAFFIC_SECRET_0"), secret(log.String(), "SERVER_TRAFFIC_SECRET_0")
	if len(client) != sha256.Size || len(server) != sha256.Size {
		return fmt.Errorf("leanlink: the handshake gave no secrets of %d bytes", sha256.Size)
	}
	c.begin(client, server)
	select {
	case <-c.confirmed:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(5 * time.Second):
		return os.ErrDeadlineExceeded
	}
}

// must is for keys and ciphers, which fail only for lengths that are constants here.
func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// expand is HKDF-Expand-Label of TLS 1.3 (RFC 8446, 7.1) without a context.
func expand(secret []byte, label string, n int) []byte {
	info := binary.BigEndian.AppendUint16(nil, uint16(n))
	info = append(info, byte(len("tls13 ")+len(label)))
	info = append(info, "tls13 "+label...)
	return must(hkdf.Expand(sha256.New, secret, string(append(info, 0)), n))
}

// packetKeys protect the packets of one direction in one key phase (RFC 9001, 5).
type packetKeys struct {
	secret []byte
	aead   cipher.AEAD
	iv     []byte
}

func newPacketKeys(secret []byte) *packetKeys {
	block := must(aes.NewCipher(expand(secret, "quic key", 16)))
	return &packetKeys{secret: secret, aead: must(cipher.NewGCM(block)), iv: expand(secret, "quic iv", 12)}
}

// next are the keys of the next phase (RFC 9001, 6).
func (k *packetKeys) next() *packetKeys {
	return newPacketKeys(expand(k.secret, "quic ku", sha256.Size))
}

// nonce is that of a packet. dst has room for it.
func (k *packetKeys) nonce(dst *[12]byte, number uint64) []byte {
	copy(dst[:], k.iv)
	binary.BigEndian.PutUint64(dst[4:], binary.BigEndian.Uint64(dst[4:])^number)
	return dst[:]
}

// secret finds one of application data in the lines of a tls.Config.KeyLogWriter: label, client random, secret. nil: there is none.
func secret(log, label string) (b []byte) {
	_, line, _ := strings.Cut(log, label)
	_, _ = fmt.Sscanf(line, " %s %x", new(string), &b)
	return b
}
