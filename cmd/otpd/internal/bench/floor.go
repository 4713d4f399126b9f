package bench

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"sync"
	"time"

	"github.com/quic-go/quic-go"

	"github.com/otpd/otpd/internal/link"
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

func (c *floorCmd) run(ctx context.Context, _ *slog.Logger) error {
	return c.measure(ctx, "floor", floorMethod, c.launcher(), c.jobs)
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

// serveFlood writes until the client closes the stream.
func serveFlood(stream *quic.Stream) error {
	if _, err := stream.Read(make([]byte, 1)); err != nil {
		return err
	}
	chunk := make([]byte, 64<<10)
	for {
		if _, err := stream.Write(chunk); err != nil {
			return err
		}
	}
}

// writevPieces and writevPiece are the number and the size of the buffers of one writev.
const writevPieces, writevPiece = 64, 1200

// floodTCP writes to a TCP connection until the client closes it.
func floodTCP(conn net.Conn) error {
	defer conn.Close()
	one := make([]byte, writevPiece)
	pieces := make(net.Buffers, writevPieces)
	for {
		left := pieces
		for i := range left {
			left[i] = one
		}
		if _, err := left.WriteTo(conn); err != nil {
			return err
		}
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
	pin, err := server.pin()
	if err != nil {
		return nil, nil, err
	}
	config := link.Pinned(pin)
	config.NextProtos = []string{alpn}
	conn, err := quic.DialAddr(ctx, server.Addrs[0], config, &quic.Config{})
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
	var wg sync.WaitGroup
	both, errs := make([]histogram, 2), make([]error, 2)
	const period = time.Second / echoHz
	begin := time.Now().Add(10 * time.Millisecond)
	for i := range both {
		wg.Go(func() { errs[i] = echoOne(ctx, server, begin.Add(period*time.Duration(i)/2), warmup, d, &both[i]) })
	}
	wg.Wait()
	if err := errors.Join(errs...); err != nil {
		return sample{}, err
	}
	both[0].merge(&both[1])
	s := sample{values: map[string]float64{}}
	both[0].quantiles(s.values, "")
	return s, nil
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
			h.add(time.Since(due))
		}
	}
	return nil
}
