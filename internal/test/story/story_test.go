package story

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/test/scenario"
	"github.com/otpd/otpd/messagedirector"
	"github.com/otpd/otpd/messagedirector/natsserver"
)

func TestStories(t *testing.T) {
	scenario.Run(t, "../../../testdata/*.txt", func(t *testing.T) func(scenario.Command) (string, error) {
		return newWorld(t, layout{shards: 3}).run
	})
}

// Programs notice nothing of where the objects are: all in one state server, or each in a partition on one of three daemons.
func TestStoriesElsewhere(t *testing.T) {
	for name, l := range map[string]layout{
		"one shard":     {shards: 1},
		"three daemons": {shards: partitions, spread: true, nodes: daemons(t, 3)},
	} {
		t.Run(name, func(t *testing.T) {
			scenario.Run(t, "../../../testdata/*.txt", func(t *testing.T) func(scenario.Command) (string, error) {
				here, there := newWorld(t, layout{shards: 3}), newWorld(t, l)
				same := true
				return func(cmd scenario.Command) (string, error) {
					want, err := here.run(cmd)
					if same = same && cmd.Name != "depends"; same {
						got, _ := there.run(cmd)
						require.Equal(t, byObject(want), byObject(got), "line %d", cmd.Line)
					}
					return want, err
				}
			})
		})
	}
}

// byObject sorts lines by who hears of which object. There is no order between two objects.
func byObject(text string) string {
	lines := strings.Split(text, "\n")
	about := func(line string) string {
		return strings.Join(strings.SplitN(line, " ", 3)[:min(2, strings.Count(line, " ")+1)], " ")
	}
	slices.SortStableFunc(lines, func(a, b string) int { return strings.Compare(about(a), about(b)) })
	return strings.Join(lines, "\n")
}

// daemons connects the directors of several daemons over a bus.
func daemons(t *testing.T, count int) (all []*messagedirector.Director) {
	var routes []string
	for i := range count {
		d, err := messagedirector.New(messagedirector.Config{})
		require.NoError(t, err)
		n, err := d.Serve(t.Context(), messagedirector.BusConfig{
			StartServer: natsserver.Start,
			NodeConfig:  messagedirector.NodeConfig{Name: fmt.Sprint("daemon ", i+1)},
			Token:       "token", Arbiter: firstLeads(i == 0), Routes: routes,
		})
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, n.Close(context.Background())) })
		routes = append(routes, n.RouteAddr())
		all = append(all, d)
	}
	return all
}

// firstLeads has the first daemon keep the registry.
type firstLeads bool

func (f firstLeads) Claim(context.Context, time.Duration, bool) (uint64, error) {
	if f {
		return 1, nil
	}
	return 0, nil
}

func (f firstLeads) Hold(context.Context, uint64) (bool, error) { return bool(f), nil }
