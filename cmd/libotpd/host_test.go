//go:build unix

package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/cmd/libotpd/internal/mailbox"
	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/internal/transport"
	"github.com/otpd/otpd/wire"
)

// execute runs a program that must succeed, and returns what it has written to stdout and stderr.
func execute(t *testing.T, patience time.Duration, command ...string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()

	out, err := exec.CommandContext(ctx, command[0], command[1:]...).CombinedOutput()
	require.NoError(t, err, "%s", out)
	return strings.TrimSpace(string(out))
}

func compile(t *testing.T, source string, flags ...string) string {
	t.Helper()
	program := filepath.Join(t.TempDir(), "program")
	execute(t, time.Minute, append([]string{"cc", "-g", "-pthread", "-o", program, source}, flags...)...)
	return program
}

func TestNativeQueues(t *testing.T) {
	tier.Long(t)
	for _, sanitizers := range []string{"address,undefined", "thread"} {
		t.Run(sanitizers, func(t *testing.T) {
			command := []string{compile(t, "testdata/queues.c", "-fsanitize="+sanitizers, "-fno-sanitize-recover=all")}

			// Older sanitizers cannot start with the wide random addresses of newer kernels.
			if exec.Command("setarch", "-R", "true").Run() == nil {
				command = []string{"setarch", "-R", command[0]}
			}
			execute(t, time.Minute, command...)
		})
	}
}

// serveEcho returns the options for a server that echoes frames, and a channel that gets a value for a goodbye.
func serveEcho(t *testing.T) (string, <-chan struct{}) {
	cert, err := transport.DevCertificate(time.Now())
	require.NoError(t, err)
	listener, err := transport.Listen(transport.ListenConfig{Addr: "127.0.0.1:0", TLS: transport.Serving(cert)})
	require.NoError(t, err)
	t.Cleanup(func() { _ = listener.Close() })

	goodbyes := make(chan struct{}, 1)
	echo := func(conn transport.Conn) {
		defer conn.Close(0, "")
		reader := transport.NewReader(conn, wire.MaxFrame)
		for frames, err := reader.Next(); err == nil; frames, err = reader.Next() {
			if bytes.HasSuffix(frames, wire.AppendFrame(nil, &wire.ClientDisconnect{})) {
				goodbyes <- struct{}{}
				return
			}
			_, _ = conn.Write(frames)
		}
	}
	go func() {
		for conn, err := listener.Accept(t.Context()); err == nil; conn, err = listener.Accept(t.Context()) {
			go echo(conn)
		}
	}()

	return fmt.Sprintf(`{"link":true,"carrier":"quic","address":"%s"}`, listener.Addr()), goodbyes
}

func TestNativeInAHost(t *testing.T) {
	tier.Long(t)
	built := execute(t, 10*time.Minute, "bash", "../../scripts/native.sh", t.TempDir())
	library := built[strings.LastIndex(built, "\n")+1:]
	program := compile(t, "testdata/host.c", "-ldl")
	host := func(t *testing.T, name, options string) string {
		return execute(t, time.Minute, program, library, name, options)
	}
	options, goodbyes := serveEcho(t)

	for _, name := range []string{"signals", "unload", "fork", "stuck"} {
		t.Run(name, func(t *testing.T) {
			require.Empty(t, host(t, name, options))
		})
	}

	t.Run("exit waits for the goodbye", func(t *testing.T) {
		host(t, "exit", options)
		select {
		case <-goodbyes:
		case <-time.After(10 * time.Second):
			t.Fatal("the server has got no goodbye")
		}
	})

	t.Run("info", func(t *testing.T) {
		require.JSONEq(t, `{"carrier":"quic"}`, host(t, "info", options))
		require.Contains(t, host(t, "info", ""), "want a JSON object")

		var info mailbox.Info
		long := host(t, "info", `{"`+strings.Repeat("<", 10000)+`":1}`)
		require.NoError(t, json.Unmarshal([]byte(long), &info))
		require.Contains(t, info.Error, "unknown field")
	})

	t.Run("memory with many cores", func(t *testing.T) {
		t.Setenv("GOMAXPROCS", "128")
		kibibytes, err := strconv.Atoi(host(t, "memory", options))
		require.NoError(t, err)

		t.Logf("the whole process has %d KiB resident", kibibytes)
		if runtime.GOOS == "linux" { // the manual states no figure for other systems
			require.Less(t, kibibytes<<10, 25_000_000)
		}
	})
}
