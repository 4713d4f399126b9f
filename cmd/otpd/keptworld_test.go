package main

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/daemon/worldfile"
)

// A daemon ends, more than once, and is started again: the bell hangs where it hung, and knows how often it was rung.
func TestWorldOutlivesTheDaemon(t *testing.T) {
	for name, c := range map[string]struct {
		end  syscall.Signal
		args []string
	}{
		"ended in order":    {end: syscall.SIGTERM},
		"without a journal": {syscall.SIGTERM, []string{"--world=end"}},
		"killed":            {end: syscall.SIGKILL},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			data := t.TempDir()
			s := serve(t, data, c.args...)
			start(t, nil, hello(t), "ai", "file:"+data+"/join.url")
			s.rings("Flippy", 1)
			for rung := 2; rung < 4; rung++ {
				s.signal(c.end)
				<-s.done
				s = serve(t, data, c.args...)
				s.rings("Duke", rung)
			}
		})
	}
}

// The disk is full when the world is to be written at the end.
func TestWorldOnAFullDisk(t *testing.T) {
	t.Parallel()
	data := t.TempDir()
	end := func(s *server) {
		require.NoError(t, os.Symlink("/dev/full", filepath.Join(data, "world.end"))) // until something could not be written
		s.signal(syscall.SIGTERM)
		require.Zero(t, s.wait())
		require.NotContains(t, s.errs.String(), `"level":"ERROR"`)
	}
	s := serve(t, data)
	start(t, nil, hello(t), "ai", "file:"+data+"/join.url")
	s.rings("Duke", 1)
	end(s)
	require.Contains(t, s.errs.String(), "the next daemon will recover from the journal")
	saved, err := worldfile.Read(filepath.Join(data, "world"))
	require.NoError(t, err)
	require.True(t, saved.Ended, "it survives a reboot")

	s = serve(t, data, "--world=end")
	s.rings("Duke", 2)
	end(s) // there is room without the file of the daemon before
	serve(t, data).rings("Duke", 3)
}
