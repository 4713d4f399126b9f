package main

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/internal/rig/tier"
)

// killDuringStart starts a daemon, and kills it at a random moment up to limit after it has taken its epoch.
func (p *pantry) killDuringStart(b *sqldb.Backend, limit time.Duration) {
	before, err := b.LastEpoch(p.t.Context())
	require.NoError(p.t, err)

	s := launch(p.t, p.data, p.args...)
	require.Eventually(p.t, func() bool {
		epoch, err := b.LastEpoch(p.t.Context())
		return err == nil && epoch > before
	}, patience, 200*time.Microsecond)

	pause := rand.N(limit)
	p.t.Log("killing a start after", pause)
	time.Sleep(pause)
	s.signal(syscall.SIGKILL)
	s.wait()
}

func TestKillsAtRandomMomentsOfAStartKeepTheWorld(t *testing.T) {
	tier.Integration(t)
	for _, engine := range []string{"SQLite", "Postgres"} {
		t.Run(engine, func(t *testing.T) {
			t.Parallel()
			data := t.TempDir()
			address, args := "sqlite:"+filepath.Join(data, "otpd.db"), []string(nil)
			if engine == "Postgres" {
				address = testpg.URL(t)
				args = []string{"--db=" + address}
			}
			p := newPantry(t, data, args...)
			b, err := sqldb.Open(t.Context(), address)
			require.NoError(t, err)
			defer func() { require.NoError(t, b.Close()) }()

			for round, end := range []syscall.Signal{syscall.SIGKILL, syscall.SIGTERM, syscall.SIGKILL} {
				heard := p.change(func(jar *Jar) {
					jar.Gold++
					jar.Label = strconv.Itoa(round)
				})
				p.signal(end)
				p.wait()
				p.stop()

				for n := range 7 { // too few for a series of crashes
					p.killDuringStart(b, 500*time.Microsecond<<n)
				}
				p.open(data)
				require.Equal(t, heard, p.jar())
				require.NoError(t, os.RemoveAll(filepath.Join(data, "crashes")))
			}
		})
	}
}
