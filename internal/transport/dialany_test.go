package transport

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/wire"
)

// attempt is a way to dial that takes a time, and then fails or not. Its connection is never used.
func attempt(after time.Duration, err error, closed *int) func(context.Context) (Conn, error) {
	return func(ctx context.Context) (Conn, error) {
		select {
		case <-time.After(after):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
		if err != nil {
			return nil, err
		}
		return &countedConn{closed: closed}, nil
	}
}

type countedConn struct {
	Conn
	closed *int
}

func (c *countedConn) Close(wire.Reason, string) error { *c.closed++; return nil }

// QUIC comes first. WebSocket is tried when UDP gets no answer, and not when the server has said no.
func TestDialEither(t *testing.T) {
	silence, refused := errors.New("nobody answers"), errors.New("connection refused")
	const never = time.Hour
	for name, c := range map[string]struct {
		quic, tcp       time.Duration
		quicErr, tcpErr error
		want            string
		took            time.Duration
	}{
		"QUIC answers":                       {20 * time.Millisecond, 0, nil, nil, "quic", 20 * time.Millisecond},
		"UDP is blocked":                     {never, 50 * time.Millisecond, nil, nil, "tcp", time.Second + 50*time.Millisecond},
		"UDP is refused":                     {0, 50 * time.Millisecond, silence, nil, "tcp", 50 * time.Millisecond},
		"QUIC is slow, TCP is closed":        {3 * time.Second, 0, nil, refused, "quic", 3 * time.Second},
		"both are slow, QUIC is there first": {1200 * time.Millisecond, time.Second, nil, nil, "quic", 1200 * time.Millisecond},
		"nothing gets through":               {5 * time.Second, 0, silence, refused, "", 5 * time.Second},
		"the server is busy":                 {10 * time.Millisecond, 0, ErrRefused, nil, "", 10 * time.Millisecond},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var quicClosed, tcpClosed int
				begin := time.Now()
				conn, err := dialEither(t.Context(), new(Tickets).tcpAfter(), attempt(c.quic, c.quicErr, &quicClosed), attempt(c.tcp, c.tcpErr, &tcpClosed))
				require.Equal(t, c.took, time.Since(begin))
				switch c.want {
				case "":
					require.ErrorIs(t, err, c.quicErr)
					return
				case "quic":
					_ = conn.Close(0, "")
					require.Equal(t, 1, quicClosed)
				case "tcp":
					_ = conn.Close(0, "")
					require.Equal(t, 1, tcpClosed)
				}
				require.NoError(t, err)
			})
		})
	}
}

// A client begins with what it had last. Many that come back after an outage leave the server to those who need TCP.
func TestTicketsKnowTheCarrier(t *testing.T) {
	tickets := NewTickets()
	require.Equal(t, tcpAfter, tickets.tcpAfter())
	tickets.carriedBy("quic")
	require.Equal(t, tcpAfterQUIC, tickets.tcpAfter())
	tickets.carriedBy("websocket")
	require.Zero(t, tickets.tcpAfter())
	require.Equal(t, tcpAfter, (*Tickets)(nil).tcpAfter())
}
