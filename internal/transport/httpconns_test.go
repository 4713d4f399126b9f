package transport

import (
	"io"
	"net"
	"net/http"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quic-go/quic-go"
	"github.com/stretchr/testify/require"
)

func TestDownloadEndsOnlyWithoutProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const pieces = 100
		server, client := net.Pipe()
		go func() {
			for range pieces {
				time.Sleep(stallTime - time.Second)
				_, _ = io.CopyN(io.Discard, client, httpPiece)
			}
		}()

		n, err := newHTTPConns().add(server, server.Close).Write(make([]byte, 2*pieces*httpPiece))
		require.ErrorIs(t, err, os.ErrDeadlineExceeded)
		require.Equal(t, pieces*httpPiece, n)
	})
}

func TestIdleConnectionsMakeRoomFirst(t *testing.T) {
	h := newHTTPConns()
	h.limit = 3
	var closed []string
	add := func(name string) *httpConn {
		return h.add(nil, func() error {
			closed = append(closed, name)
			return nil
		})
	}

	flowing := add("flowing")
	add("stalled")
	h.follow(add("gone"), http.StateClosed)
	h.follow(add("idle"), http.StateIdle)
	flowing.progressed()

	add("new")
	add("newer")
	require.Equal(t, []string{"idle", "stalled"}, closed)
}

func TestDownloadsAndPlayersDoNotDisplaceEachOther(t *testing.T) {
	finish := make(chan struct{})
	pages := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_ = http.NewResponseController(w).Flush()
		select {
		case <-finish:
			_, _ = io.WriteString(w, "the end")
		case <-r.Context().Done():
		}
	})
	l, _ := serveWeb(t, WebConfig{Plain: true, Pages: pages}, func(c *ListenConfig) { c.MaxPending = 2 })

	var downloads []io.Reader
	for range 5 {
		answer, err := http.Get("http://" + l.Addr().String())
		require.NoError(t, err)
		defer answer.Body.Close()
		downloads = append(downloads, answer.Body)
	}

	close(finish)
	for _, download := range downloads {
		content, err := io.ReadAll(download)
		require.NoError(t, err)
		require.Equal(t, "the end", string(content))
	}
}

func TestPendingTCPHasItsOwnLimit(t *testing.T) {
	l := &listener{cfg: ListenConfig{MaxPending: 1, MaxPendingTCP: 2}}
	player, visitor := &arrival{conn: new(quic.Conn)}, new(arrival)
	for _, a := range []*arrival{player, visitor, {}} {
		require.Nil(t, l.book(a))
	}

	require.Same(t, visitor, l.book(new(arrival)))
	require.Same(t, player, l.book(&arrival{conn: new(quic.Conn)}))
}
