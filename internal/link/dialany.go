package link

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/quic-go/quic-go"
)

// How long QUIC has for itself before WebSocket is tried, too.
const (
	tcpAfter = time.Second
	// tcpAfterQUIC holds where the last connection was one of QUIC. After an outage thousands may come back, and a busy server shall not have
	// to greet each of them twice.
	tcpAfterQUIC = 4 * time.Second
)

// DialAny connects by QUIC, with d, and by WebSocket where UDP gets no answer: some networks block it. The first connection counts.
// A URL is dialed by WebSocket only.
func DialAny(ctx context.Context, d *Dialer, addr string, cfg DialConfig) (Conn, error) {
	if IsURL(addr) {
		return DialTLS(ctx, addr, cfg)
	}
	conn, err := dialEither(ctx, cfg.Tickets.tcpAfter(),
		func(ctx context.Context) (Conn, error) { return d.Dial(ctx, addr, cfg) },
		func(ctx context.Context) (Conn, error) { return DialTLS(ctx, addr, cfg) })
	if err == nil {
		cfg.Tickets.carriedBy(Carrier(conn))
	}
	return conn, err
}

// DialTLS connects by WebSocket to the agent at addr, which is host:port or a URL. It uses TLS unless the scheme is http or ws.
func DialTLS(ctx context.Context, addr string, cfg DialConfig) (Conn, error) {
	if !IsURL(addr) {
		addr = "wss://" + addr
	}
	u, err := ParseURL(addr)
	if err != nil {
		return nil, fmt.Errorf("link: dial: %w", err)
	}
	conn, err := dialWebSocket(ctx, "ws"+strings.TrimPrefix(u.String(), "http"), cfg, nil)
	if err != nil {
		return nil, err // not a nil pointer in a Conn
	}
	return conn, nil
}

// dialEither dials by QUIC, and after a while or a failure by WebSocket as well.
func dialEither(ctx context.Context, after time.Duration, byQUIC, byTCP func(context.Context) (Conn, error)) (Conn, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type result struct {
		conn Conn
		err  error
	}
	begin := func(dial func(context.Context) (Conn, error)) chan result {
		made := make(chan result, 1)
		go func() {
			conn, err := dial(ctx)
			made <- result{conn, err}
		}()
		return made
	}
	forget := func(made chan result) {
		if made != nil {
			go func() {
				if late := <-made; late.err == nil {
					_ = late.conn.Close(0, "")
				}
			}()
		}
	}
	timer := time.NewTimer(after)
	defer timer.Stop()
	quicMade, tcpMade := begin(byQUIC), chan result(nil)
	var quicErr, tcpErr error
	for quicErr == nil || tcpErr == nil {
		select {
		case r := <-quicMade:
			if r.err == nil || answered(r.err) {
				forget(tcpMade)
				return r.conn, r.err
			}
			quicErr, quicMade = r.err, nil
			timer.Reset(0)
		case r := <-tcpMade:
			if r.err == nil {
				forget(quicMade)
				return r.conn, nil
			}
			tcpErr, tcpMade = r.err, nil
		case <-timer.C:
			if tcpMade == nil && tcpErr == nil {
				tcpMade = begin(byTCP)
			}
		}
	}
	return nil, fmt.Errorf("%w; and by TCP: %w", quicErr, tcpErr)
}

// answered reports whether an attempt by QUIC failed by what the server said, or by its certificate. Then UDP gets there.
func answered(err error) bool {
	var transport *quic.TransportError
	var closed *ClosedError
	return errors.As(err, &transport) || errors.As(err, &closed) || errors.Is(err, ErrRefused)
}
