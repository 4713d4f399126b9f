package carrier

import (
	"bytes"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/cmd/libotpd/internal/mailbox"
	"github.com/otpd/otpd/cmd/libotpd/internal/mailbox/mailboxtest"
	"github.com/otpd/otpd/internal/transport"
	"github.com/otpd/otpd/wire"
)

// onPipe runs a test on a fake clock, with a handle that the server has welcomed.
func onPipe(t *testing.T, test func(t *testing.T, game *mailboxtest.Handle, server transport.Conn)) {
	synctest.Test(t, func(t *testing.T) {
		client, server := transport.Pipe(transport.PipeConfig{Window: 1000})
		mode := func(box mailbox.Box, _ mailbox.Options) mailbox.Info { return carry(box, client) }
		game := mailboxtest.Open(t, mode, mailbox.Options{})

		write(t, server, encode(&wire.ClientWelcome{}))
		require.Equal(t, encode(&wire.ClientWelcome{}), game.Receive())
		test(t, game, server)
	})
}

func write(t *testing.T, conn transport.Conn, b []byte) {
	t.Helper()
	_, err := conn.Write(b)
	require.NoError(t, err)
}

func expect(t *testing.T, conn transport.Conn, want []byte) {
	t.Helper()
	got := make([]byte, len(want))
	_, err := io.ReadFull(conn, got)
	require.NoError(t, err)
	require.Equal(t, want, got)
}

func TestLatestValueGoesBothWays(t *testing.T) {
	onPipe(t, func(t *testing.T, game *mailboxtest.Handle, server transport.Conn) {
		value := encode(setLatest(5, 1, 1))
		game.Send(value)
		expect(t, server, value)

		datagram, err := server.ReceiveDatagram(t.Context())
		require.NoError(t, err)
		require.Equal(t, value, datagram)
	})
}

func TestDatagramOvertakesHalfAFrame(t *testing.T) {
	onPipe(t, func(t *testing.T, game *mailboxtest.Handle, server transport.Conn) {
		longerDone := []byte{0x95, byte(wire.FrameClientLatestDone), 1, 2, 3, 4}
		write(t, server, longerDone[:3])
		synctest.Wait()

		require.NoError(t, server.SendDatagram(append(encode(batch), 0xc1)))
		require.NoError(t, server.SendDatagram(encode(latest)))
		require.Equal(t, uncounted(9, 7), game.Receive())

		write(t, server, longerDone[3:])
		require.Equal(t, longerDone, game.Receive())
	})
}

func TestGameThatDoesNotPollHoldsTheServerBack(t *testing.T) {
	onPipe(t, func(t *testing.T, game *mailboxtest.Handle, server transport.Conn) {
		var want, got []byte
		for i := range 500 * mailboxtest.Capacity {
			want = wire.AppendFrame(want, &wire.ServerHeartbeat{Frames: uint64(i)})
		}

		written := make(chan error, 1)
		go func() {
			_, err := server.Write(want)
			written <- err
		}()
		time.Sleep(time.Hour)
		require.Empty(t, written)

		for len(got) < len(want) {
			got = append(got, game.Receive()...)
		}
		require.Equal(t, want, got)
	})
}

func TestBadBytesEndTheLink(t *testing.T) {
	for _, bad := range []string{"hello", "\x90", "\x91\xa0", "\x91\x71", "\x93\x6d\x00\xc4\x01\x05"} {
		onPipe(t, func(t *testing.T, game *mailboxtest.Handle, server transport.Conn) {
			write(t, server, []byte(bad))
			require.Nil(t, game.Receive())
			require.Contains(t, game.Wait().Error, "frame")
		})
	}

	for _, bad := range []string{"hello", "\x92\x05", "\x91\x6f"} {
		onPipe(t, func(t *testing.T, game *mailboxtest.Handle, _ transport.Conn) {
			game.Send([]byte(bad))
			require.Contains(t, game.Wait().Error, "whole frames")
		})
	}
}

func TestGoodbyeWaitsForTheServer(t *testing.T) {
	onPipe(t, func(t *testing.T, game *mailboxtest.Handle, server transport.Conn) {
		last := encode(&wire.ClientSet{Context: 1, Ref: 5}, &wire.ClientDisconnect{})
		game.Send(last)
		game.Close()
		time.Sleep(lastWordsTime / 2)
		expect(t, server, last)

		require.Zero(t, game.Wait())
		_, err := io.ReadAll(server)
		require.Equal(t, &transport.ClosedError{Remote: true, Text: transport.Goodbye}, err)
	})
}

func TestCloseWithoutGoodbyeKeepsTheSession(t *testing.T) {
	onPipe(t, func(t *testing.T, game *mailboxtest.Handle, server transport.Conn) {
		began := time.Now()
		game.Close()

		_, err := io.ReadAll(server)
		require.Equal(t, &transport.ClosedError{Remote: true}, err)
		require.Zero(t, time.Since(began))
	})
}

func TestCloseEndsAStuckWrite(t *testing.T) {
	onPipe(t, func(_ *testing.T, game *mailboxtest.Handle, _ transport.Conn) {
		game.Send(bytes.Repeat(encode(&wire.ClientHeartbeat{}), 1000))
		game.Close()
		game.Wait()
	})
}
