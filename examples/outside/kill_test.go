package main

import (
	"context"
	"encoding/hex"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/rig/linktest"
	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/uberdog/auth"
)

const (
	asGame   = "OUTSIDE_TEST_AS_GAME" // makes the test binary the game's program
	patience = 2 * time.Minute
)

func TestMain(m *testing.M) {
	if os.Getenv(asGame) != "" {
		main()
	}

	slog.SetLogLoggerLevel(slog.LevelError) // the tests make hundreds of attempts fail
	os.Exit(testpg.Main(m))
}

// deployment is the game as a process of its own.
type deployment struct {
	t              *testing.T
	addr, data, db string
	kill           func()
}

func (d *deployment) start() {
	self, err := os.Executable()
	require.NoError(d.t, err)
	cmd := exec.Command(self, "--dev", "--log-level=error", "--bus=127.0.0.1:0", "--admin=127.0.0.1:0",
		"--listen", d.addr, "--data", d.data, "--db="+d.db)
	cmd.Env = append(os.Environ(), asGame+"=1", "PAYMENT_SECRET="+secret)
	cmd.Stderr = d.t.Output()

	require.NoError(d.t, os.RemoveAll(filepath.Join(d.data, "client.pin")))
	require.NoError(d.t, cmd.Start())
	d.kill = sync.OnceFunc(func() {
		_ = cmd.Process.Kill() // it may have failed
		_ = cmd.Wait()
	})
	d.t.Cleanup(d.kill)
}

// guest is what a player remembers between two logins.
type guest struct {
	token string
	hero  do.ID
}

// login returns the gems of a guest, who stays online until the server is killed.
func (d *deployment) login(g *guest) (gems int64) {
	t := d.t
	var pin []byte
	require.Eventually(t, func() bool {
		text, _ := os.ReadFile(filepath.Join(d.data, "client.pin")) // it appears when the server is ready
		pin, _ = hex.DecodeString(strings.TrimSpace(string(text)))
		return len(pin) == 32
	}, patience, 5*time.Millisecond)

	classes := do.NewRegistry()
	require.NoError(t, new(game).classes(classes))
	cfg := client.Config{Registry: classes, TLS: client.Pinned([32]byte(pin)), Timeout: time.Minute}
	c, err := client.Dial(t.Context(), d.addr, cfg)
	require.NoError(t, err)
	go func() { _ = c.Run(t.Context()) }()

	require.NoError(t, c.DoWait(t.Context(), func(ctx context.Context) error {
		door, err := client.UberDOG[auth.Auth](c, auth.ID())
		if err != nil {
			return err
		}
		login, err := door.Guest.Call(ctx, auth.Resumption{Secret: g.token})
		for err == nil && len(client.FindAll[Hero](c)) == 0 {
			err = c.Sleep(ctx, time.Millisecond)
		}
		if err != nil {
			return err
		}

		hero := client.FindAll[Hero](c)[0]
		g.token, g.hero, gems = login.Token.Secret, hero.ID(), hero.Gems
		return nil
	}))
	return gems
}

// deliver repeats a webhook until it is confirmed, as a provider does.
func (d *deployment) deliver(id string, hero do.ID) {
	for ctx := d.t.Context(); ctx.Err() == nil; time.Sleep(20 * time.Millisecond) {
		answer, err := http.DefaultClient.Do(webhook("http://"+d.addr, secret, id, hero).WithContext(ctx))
		if err != nil {
			continue
		}

		_ = answer.Body.Close()
		if answer.StatusCode == http.StatusOK {
			return
		}
	}
}

func TestPaymentsSurviveKills(t *testing.T) {
	tier.Integration(t)
	const rounds, payments = 3, 15

	for name, db := range map[string]string{"SQLite": "", "PostgreSQL": testpg.URL(t)} {
		t.Run(name, func(t *testing.T) {
			d := &deployment{t: t, addr: linktest.FreeAddr(t), data: t.TempDir(), db: db}
			var online, offline guest
			d.start()
			d.login(&offline)

			for round := range rounds {
				d.login(&online)

				// Two senders deliver the same payments to each hero. A third has its own, which nobody makes up for.
				var confirmed atomic.Int64
				for _, hero := range []do.ID{online.hero, offline.hero} {
					for _, series := range []string{"twice", "twice", "once"} {
						go func() {
							for n := range payments {
								d.deliver(fmt.Sprint(hero, series, round, n), hero)
								confirmed.Add(1)
							}
						}()
					}
				}

				require.Eventually(t, func() bool { return confirmed.Load() >= payments }, patience, time.Millisecond)
				d.kill()
				d.start()
				require.Eventually(t, func() bool { return confirmed.Load() == 6*payments }, patience, time.Millisecond)
			}

			require.EqualValues(t, rounds*2*payments*100, d.login(&online))
			require.EqualValues(t, rounds*2*payments*100, d.login(&offline))
		})
	}
}
