package main

import (
	"net/url"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTheBusOfASingleDaemonIsEncryptedBeyondLoopback(t *testing.T) {
	t.Parallel()
	data := t.TempDir()
	open := func() (*server, *url.URL) {
		s := serve(t, data, "--bus=0.0.0.0:0", "--bus-token=word")
		join, err := url.Parse(s.join)
		require.NoError(t, err)
		join.Host = "127.0.0.1:" + join.Port()
		return s, join
	}

	s, first := open()
	require.Equal(t, "tls", first.Scheme)
	start(t, nil, hello(t), "ai", first.String())
	s.rings("Flippy", 1)

	plain := start(t, nil, hello(t), "ai", "nats://word@"+first.Host)
	require.Equal(t, 1, plain.wait())
	require.Contains(t, plain.errs.String(), "the URL has no pin: use the whole URL from the daemon's join.url")
	require.NotContains(t, plain.errs.String(), "waiting for it")

	s.signal(syscall.SIGTERM).succeeds()
	_, second := open()
	require.Equal(t, first.Path, second.Path, "a URL that was copied stays valid")

	require.Regexp(t, "^nats://", serve(t, t.TempDir()).join)
}
