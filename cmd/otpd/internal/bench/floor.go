package bench

import (
	"cmp"
	"context"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"time"

	"github.com/quic-go/quic-go"

	"github.com/otpd/otpd/internal/rig/floor"
	"github.com/otpd/otpd/internal/transport"
)

const floorMethod = "What the machine can do at all, in the same run: copying 16 MB in memory; a loopback TCP connection written with writev (64 " +
	"pieces of 1,200 bytes) and a QUIC stream of quic-go written 64 KB at a time, both counted by the reader; two clients that each send 16 " +
	"bytes ten times a second to an echo of nothing but quic-go, timed from the intended time of sending; and two clients of otpd in one zone at the same rate."

type floorCmd struct {
	For    time.Duration `default:"5s" help:"Measured time of each row."`
	Warmup time.Duration `default:"1s" help:"Time under load before it, where there is a rate."`
	placeFlags
	runFlags
}

func (c *floorCmd) jobs(*launcher) ([]job, error) {
	if err := checkTimes(c.For, c.Warmup); err != nil {
		return nil, err
	}
	bare, two := &ServerConfig{Bare: true}, map[string]float64{"clients": 2, "hz": echoHz}
	zone := loadConfig{Clients: 2, Zones: 1, Hz: echoHz, For: c.For, Warmup: c.Warmup}
	return []job{
		{name: "memory copy, 16 MB", run: func(context.Context, Info) (sample, error) { return copyFor(c.For) }},
		{name: "TCP loopback, writev of 64 x 1,200 bytes", server: bare, run: func(ctx context.Context, i Info) (sample, error) { return readTCP(ctx, i, c.For) }},
		{name: "QUIC stream, loopback", server: bare, run: func(ctx context.Context, i Info) (sample, error) { return readQUIC(ctx, i, c.For) }},
		{name: "QUIC echo, 2 clients at 10 Hz", server: bare, settings: two, run: func(ctx context.Context, i Info) (sample, error) { return echo(ctx, i, c.Warmup, c.For) }},
		{name: "otpd, 2 clients at 10 Hz in one zone", server: &ServerConfig{}, settings: two, run: zone.run},
	}, nil
}

// The services of a bare server besides zones, by ALPN.
const (
	alpnFlood = "otpd-bench-flood"
	alpnEcho  = "otpd-bench-echo"
)

const echoSize = 16

// serveStream echoes, or writes until the client closes the connection.
func serveStream(conn *quic.Conn) {
	stream, err := conn.AcceptStream(conn.Context())
	if err == nil && conn.ConnectionState().TLS.NegotiatedProtocol == alpnEcho {
		_, _ = io.Copy(stream, stream)
		return
	}
	for chunk := make([]byte, 64<<10); err == nil; {
		_, err = stream.Write(chunk)
	}
}

// writevPieces and writevPiece are the number and the size of the buffers of one writev.
const writevPieces, writevPiece = 64, 1200

// floodTCP writes to a TCP connection until the client closes it.
func floodTCP(conn net.Conn) {
	defer conn.Close()
	all, pieces := slices.Repeat([][]byte{make([]byte, writevPiece)}, writevPieces), make(net.Buffers, writevPieces)
	for err := error(nil); err == nil; {
		left := pieces[:copy(pieces, all)] // WriteTo consumes them
		_, err = left.WriteTo(conn)
	}
}

// throughput is a rate of bytes.
func throughput(c cost) sample {
	return sample{values: map[string]float64{"mb_per_s": float64(c.n) / 1e6 / c.took.Seconds()}}
}

func copyFor(d time.Duration) (sample, error) {
	from, to := make([]byte, 16<<20), make([]byte, 16<<20)
	for i := range from {
		from[i] = byte(i)
	}
	copy(to, from) // both are in memory now
	c, err := repeat(d, func() (int, error) { return copy(to, from), nil })
	return throughput(c), err
}

// readFor measures reading for a time, after the first bytes have arrived.
func readFor(r io.Reader, d time.Duration) (sample, error) {
	buf := make([]byte, 1<<20)
	if _, err := r.Read(buf); err != nil {
		return sample{}, fmt.Errorf("bench: %w", err)
	}
	c, err := repeat(d, func() (int, error) { return r.Read(buf) })
	return throughput(c), err
}

func readTCP(ctx context.Context, server Info, d time.Duration) (sample, error) {
	var dialer net.Dialer
	conn, err := dialer.DialContext(ctx, "tcp", server.TCP)
	if err != nil {
		return sample{}, fmt.Errorf("bench: %w", err)
	}
	defer conn.Close()
	return readFor(conn, d)
}

// dialBare opens a stream of a bare server for one of its services.
func dialBare(ctx context.Context, server Info, alpn string) (*quic.Conn, *quic.Stream, error) {
	config := server.tls()
	config.NextProtos = []string{alpn}
	conn, err := quic.DialAddr(ctx, cmp.Or(server.Streams, server.Addrs[0]), config, nil) // earlier builds have one port
	if err != nil {
		return nil, nil, fmt.Errorf("bench: %w", err)
	}
	stream, err := conn.OpenStreamSync(ctx)
	if err != nil {
		return nil, nil, errors.Join(fmt.Errorf("bench: %w", err), conn.CloseWithError(0, ""))
	}
	return conn, stream, nil
}

func readQUIC(ctx context.Context, server Info, d time.Duration) (sample, error) {
	conn, stream, err := dialBare(ctx, server, alpnFlood)
	if err != nil {
		return sample{}, err
	}
	if _, err := stream.Write([]byte{1}); err != nil {
		return sample{}, errors.Join(err, conn.CloseWithError(0, ""))
	}
	s, err := readFor(stream, d)
	return s, errors.Join(err, conn.CloseWithError(0, ""))
}

const echoHz = 10

// echo measures two clients that send half a period apart.
func echo(ctx context.Context, server Info, warmup, d time.Duration) (sample, error) {
	h, begin := new(histogram), time.Now().Add(10*time.Millisecond)
	err := atOnce(ctx, 2, 2, func(ctx context.Context, i int) error {
		return echoOne(ctx, server, begin.Add(time.Duration(i)*time.Second/echoHz/2), warmup, d, h)
	})
	return sample{values: quantiles(h, map[string]float64{}, "")}, err
}

func echoOne(ctx context.Context, server Info, begin time.Time, warmup, d time.Duration, h *histogram) (err error) {
	conn, stream, err := dialBare(ctx, server, alpnEcho)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, conn.CloseWithError(0, "")) }()
	t, err := newTimer()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, t.close()) }()
	var message, answer [echoSize]byte
	for due := begin; due.Before(begin.Add(warmup + d)); due = due.Add(time.Second / echoHz) {
		if err := errors.Join(t.until(due), ctx.Err()); err != nil {
			return err
		}
		binary.BigEndian.PutUint64(message[:], uint64(due.UnixNano()))
		if _, err := stream.Write(message[:]); err != nil {
			return fmt.Errorf("bench: echo: %w", err)
		}
		if _, err := io.ReadFull(stream, answer[:]); err != nil {
			return fmt.Errorf("bench: echo: %w", err)
		}
		if answer != message {
			return errors.New("bench: the echo is of something else")
		}
		if !due.Before(begin.Add(warmup)) {
			h.Add(time.Since(due))
		}
	}
	return nil
}

// startBare starts the floor for zones, and the services that bench floor measures.
func (s *Server) startBare(_ context.Context, cfg ServerConfig) error {
	cert, err := transport.DevCertificate(time.Now(), "127.0.0.1")
	if err != nil {
		return err
	}
	zones, err := floor.Serve(floor.Config{Listen: transport.ListenConfig{Addr: cfg.Listen, TLS: transport.Serving(cert)}, Flush: cfg.Flush})
	if err != nil {
		return err
	}
	s.add(zones.Close)
	services := transport.Serving(cert)
	services.NextProtos = []string{alpnFlood, alpnEcho}
	streams, err := quic.ListenAddr("127.0.0.1:0", services, nil)
	if err != nil {
		return err
	}
	s.add(streams.Close)
	tcp, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	s.add(tcp.Close)
	// Each of these ends with its listener or its client.
	go func() {
		for conn, err := streams.Accept(context.Background()); err == nil; conn, err = streams.Accept(context.Background()) {
			go serveStream(conn)
		}
	}()
	go func() {
		for conn, err := tcp.Accept(); err == nil; conn, err = tcp.Accept() {
			go floodTCP(conn)
		}
	}()
	pin := transport.Pin(cert)
	s.info.Addrs, s.info.Pin = []string{zones.Addr().String()}, hex.EncodeToString(pin[:])
	s.info.Streams, s.info.TCP = streams.Addr().String(), tcp.Addr().String()
	return nil
}
