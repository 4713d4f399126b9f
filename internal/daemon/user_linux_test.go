package daemon

import (
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

// L4. The change is for good, so each case runs in a process of its own. Without root the test shows the refusal.
func TestUserDropsPrivileges(t *testing.T) {
	const child, uid = "OTPD_TEST_USER_CASE", 54321
	cfg := Config{Listen: "127.0.0.1:0", User: fmt.Sprint(uid, ":", uid), Data: os.Getenv(child + "_DATA"), Dev: true, Partitions: 1, Shards: 1, Agents: 1}
	quiet := slog.New(slog.DiscardHandler)
	switch os.Getenv(child) {
	case "run":
		cfg.Listen += ",tcp://" + lowPort(t)
		d, err := Start(t.Context(), cfg, quiet)
		require.NoError(t, err)
		require.Equal(t, []int{uid, uid, uid}, []int{os.Getuid(), os.Geteuid(), os.Getgid()})
		newTypist(t, d, 1).hears(`"method"`)
		require.NoError(t, filepath.Walk(cfg.Data, func(path string, info fs.FileInfo, err error) error {
			require.NoError(t, err)
			require.EqualValues(t, uid, info.Sys().(*syscall.Stat_t).Uid, path)
			return nil
		}))
		require.NoError(t, d.Stop())
		return
	case "check":
		cfg.Listen = lowPort(t)
		_, err := Check(t.Context(), cfg)
		require.NoError(t, err)
		return
	case "check a directory of root":
		cfg.Data = filepath.Dir(filepath.Dir(cfg.Data))
		_, err := Check(t.Context(), cfg)
		require.ErrorContains(t, err, "data directory")
		require.ErrorIs(t, err, os.ErrPermission)
		return
	}
	if cfg.Data = t.TempDir(); os.Geteuid() != 0 {
		_, err := Start(t.Context(), cfg, quiet)
		require.ErrorContains(t, err, "only root can change its user")
		return
	}
	home := filepath.Join(cfg.Data, "home")
	require.NoError(t, os.Mkdir(home, 0o700))
	require.NoError(t, os.Chown(home, uid, uid))
	for _, dir := range []string{cfg.Data, filepath.Dir(cfg.Data)} {
		require.NoError(t, os.Chmod(dir, 0o755))
	}
	for _, name := range []string{"check", "run", "check a directory of root"} {
		cmd := exec.Command(os.Args[0], "-test.run=^TestUserDropsPrivileges$")
		cmd.Env = append(os.Environ(), child+"="+name, child+"_DATA="+filepath.Join(home, "data"))
		out, err := cmd.CombinedOutput()
		require.NoError(t, err, "%s: %s", name, out)
	}
}

// lowPort returns a free address of loopback with a port that needs root.
func lowPort(t *testing.T) string {
	for port := 1023; port > 900; port-- {
		addr := fmt.Sprint("127.0.0.1:", port)
		if l, err := net.Listen("tcp", addr); err == nil {
			require.NoError(t, l.Close())
			return addr
		}
	}
	require.FailNow(t, "no free port below 1024")
	return ""
}
