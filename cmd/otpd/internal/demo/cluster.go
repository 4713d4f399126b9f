package demo

import (
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"path/filepath"
	"strings"

	"github.com/otpd/otpd/internal/daemon"
)

// serverName names the daemons of a cluster: a, b, c. It is also the name of their data directories.
func serverName(i int) string { return string(rune('a' + i)) }

// startCluster starts several daemons that share the world.
func startCluster(ctx context.Context, cfg daemon.Config, program string, count int, errs io.Writer) (*split, error) {
	cfg.Cluster, cfg.BusToken, cfg.LogLevel = true, rand.Text(), "error" // that a daemon is killed is no news
	var dirs []string
	for i := range count {
		dir := filepath.Join(cfg.Data, serverName(i))
		if err := daemon.Prepare(dir, nil); err != nil {
			return nil, err
		}
		dirs = append(dirs, dir)
	}
	return startSplit(ctx, cfg, program, dirs, errs)
}

// toTry says what there is to see.
func (w *split) toTry() string {
	var b strings.Builder
	for i, s := range w.servers {
		fmt.Fprintf(&b, "daemon %s: process %d, players %s-...\n", serverName(i), s.Cmd.Process.Pid, serverName(i))
	}
	last := w.servers[len(w.servers)-1]
	fmt.Fprintf(&b, `They are all in one street. Open the page, and once more in a private window: each comes by another daemon. Then try
    otpd status --data=%s
    kill %[2]d       ends daemon %[3]s in order: its players and objects move, and play on
    kill -9 %[2]d    kills it: its players and objects go on at the others after a short pause`,
		w.servers[0].dir, last.Cmd.Process.Pid, serverName(len(w.servers)-1))
	return b.String()
}

// errNoDatabase says what a cluster needs.
var errNoDatabase = fmt.Errorf("a cluster needs PostgreSQL, and none is installed here: install one (on Debian: apt-get install postgresql), or name an empty database by --db=postgres://...: %w", daemon.ErrConfig)
