package server_test

import (
	"context"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/server"
)

// slowProvinceAI takes 3 s for an audit.
type slowProvinceAI struct {
	Province
	repo  *ai.Repository
	steps chan error // nil at the beginning, and then the result
}

func (p *slowProvinceAI) OnTribute(context.Context, int32) error { return nil }

func (p *slowProvinceAI) OnAudit(ctx context.Context, _ bool) (int32, error) {
	p.steps <- nil
	p.steps <- p.repo.Sleep(ctx, 3*time.Second)
	return 0, nil
}

func TestWaitingHandlersFinishWithinTheDrain(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	for name, c := range map[string]struct {
		setting, order string
		finishes       bool
	}{
		"a stop":        {setting: "5s", finishes: true},
		"a short stop":  {setting: "0s"},
		"a drain":       {setting: "0s", order: "1m", finishes: true},
		"a short drain": {setting: "1m", order: "0s"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			id, data, steps := do.WellKnown(10), t.TempDir(), make(chan error, 2)
			s, err := server.Start(t.Context(), server.Game{
				Name: "town",
				Classes: func(r *do.Registry) error {
					return r.Behave(func() *slowProvinceAI { return new(slowProvinceAI) })
				},
				Restore: func(ctx context.Context, repo *ai.Repository) error {
					return repo.CreateWait(ctx, &slowProvinceAI{repo: repo, steps: steps}, ai.Place{ID: id})
				},
			}, freePorts(data, "--drain="+c.setting, "--world=end")...)
			require.NoError(t, err)
			t.Cleanup(func() { _ = s.Stop() })

			repo := envoy(t, s)
			require.NoError(t, repo.Do(func(ctx context.Context) error {
				province, err := ai.Remote[Province](ctx, repo, id)
				if err == nil {
					_, _ = province.Audit.Call(ctx, true)
				}
				return err
			}))
			<-steps

			if c.order == "" {
				require.NoError(t, s.Stop())
			} else {
				orderDrain(t, s, data, c.order)
			}
			require.NoError(t, s.Wait())
			require.Equal(t, c.finishes, <-steps == nil)
			require.FileExists(t, filepath.Join(data, "world"))
		})
	}
}

func orderDrain(t *testing.T, s *server.Server, data, within string) {
	key, err := os.ReadFile(filepath.Join(data, "admin.key"))
	require.NoError(t, err)
	order, err := http.NewRequest(http.MethodPut, "http://"+s.AdminAddr()+"/drain?for="+within, nil)
	require.NoError(t, err)
	order.Header.Set("Authorization", "Bearer "+strings.TrimSpace(string(key)))

	answer, err := http.DefaultClient.Do(order)
	require.NoError(t, err)
	defer answer.Body.Close()
	require.Equal(t, http.StatusOK, answer.StatusCode)
}
