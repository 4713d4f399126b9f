package daemon

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestWorkersGoByTheCores(t *testing.T) {
	for _, c := range []struct{ setting, agents, cores, want int }{
		{0, 1, 1, 1},
		{0, 1, 3, 1},
		{0, 1, 4, 2},
		{0, 1, 64, 4},
		{0, 2, 8, 2},
		{0, 8, 8, 1},
		{7, 2, 1, 7},
	} {
		cfg := Config{Workers: c.setting, Agents: c.agents}
		require.Equal(t, c.want, cfg.workersOn(c.cores), "%+v", c)
	}
}

func TestWorkersAndIntervalsHaveLimits(t *testing.T) {
	for want, cfg := range map[string]Config{
		"workers: -1 is not between 1 and 16":       {Workers: -1},
		"workers: 17 is not between 1 and 16":       {Workers: 17},
		"write_every: -1ms is not between 0 and 1s": {WriteEvery: -time.Millisecond},
		"write_every: 2s is not between 0 and 1s":   {WriteEvery: 2 * time.Second},
		"report_every: 99ms is not between 100ms":   {ReportEvery: 99 * time.Millisecond},
		"report_every: 2s is not between 100ms":     {ReportEvery: 2 * time.Second},
	} {
		cfg.Listen, cfg.Data, cfg.Dev = "127.0.0.1:0", "data", true
		cfg.Partitions, cfg.Shards, cfg.Agents = 1, 1, 1
		require.ErrorContains(t, cfg.Validate(), want)
	}
}

func TestIntervalsReachTheState(t *testing.T) {
	record := t.TempDir()
	d := startStreet(t, "127.0.0.1:0", func(c *Config) {
		c.WriteEvery = 250 * time.Millisecond
		c.ReportEvery = 700 * time.Millisecond
		c.Record = record
	})
	require.NoError(t, d.Stop())

	recorded, err := os.ReadFile(filepath.Join(record, "stateserver-1"+RecordingSuffix))
	require.NoError(t, err)
	require.Contains(t, string(recorded), `"WriteInterval":250000000`)
	require.Contains(t, string(recorded), `"ReportInterval":700000000`)
}

func scrapeMetrics(t *testing.T, d *Daemon) string {
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+d.AdminAddr()+"/metrics", nil)
	require.NoError(t, err)
	request.Close = true
	answer, err := http.DefaultClient.Do(request)
	require.NoError(t, err)

	text, err := io.ReadAll(answer.Body)
	require.NoError(t, err)
	require.NoError(t, answer.Body.Close())
	require.Equal(t, http.StatusOK, answer.StatusCode, "%s", text)
	return string(text)
}

func TestWorkersLookLikeOneAgent(t *testing.T) {
	series := regexp.MustCompile(`(?m)^otpd_\w+\{.*agent.*\}`)
	var exported [][]string

	for _, workers := range []int{1, 3} {
		record := t.TempDir()
		d := startStreet(t, "127.0.0.1:0,tcp://127.0.0.1:0", func(c *Config) {
			c.Workers, c.Admin, c.Record = workers, "127.0.0.1:0", record
		})

		var players []*typist
		for range 3 {
			p := newTypist(t, d, 1)
			p.says(`{"method":"Door.Knock","message":"Ann","id":1}` + "\n").hears(`"id":1,"message":"`)
			players = append(players, p)
		}
		for _, p := range players[1:] {
			p.says(`{"method":"AddInterest","message":{"parent":"#1000","zones":[7]}}` + "\n")
			p.hears(`{"method":"AddInterest"}`)
		}
		players[0].says(`{"method":"Avatar.Say","message":"hello"}` + "\n")
		for _, p := range players[1:] {
			p.hears(`"Say":"hello"`)
		}

		require.Eventually(t, func() bool { return d.ownAgents()[0].Sessions == 3 }, time.Minute, time.Millisecond)
		require.Len(t, d.Status(t.Context()).Daemons[0].Agents, 1)
		require.Len(t, d.api.Load().Agents, workers, "the console finds all sessions")

		metrics := scrapeMetrics(t, d)
		require.Contains(t, metrics, `otpd_sessions{agent="1"} 3`)
		require.Contains(t, metrics, fmt.Sprint(`otpd_agent_workers{agent="1"} `, workers))
		exported = append(exported, series.FindAllString(metrics, -1))

		files, err := filepath.Glob(filepath.Join(record, "clientagent-1.*"))
		require.NoError(t, err)
		require.Len(t, files, workers)
	}

	require.Equal(t, exported[0], exported[1])
	require.Contains(t, strings.Join(exported[0], " "), `otpd_inbox_bytes{participant="clientagent-1"}`)
}
