package story

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/clientagent"
	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/rig/cluster"
	"github.com/otpd/otpd/internal/test/scenario"
	"github.com/otpd/otpd/messagedirector"
	"github.com/otpd/otpd/wire"
)

// world is a cluster, and the programs that have joined it.
type world struct {
	*cluster.Cluster
	layout
	t     *testing.T
	names *scenario.World
	game  *do.Registry
	drawn uint64

	backend *database.Memory

	programs map[string]*program
	order    []*program // in the order of joining
	running  *program   // whose handlers run now
	show     map[string]bool
	lines    strings.Builder
}

// begins is the initial time of every story.
var begins = time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)

const partitions = 5

// layout says where the objects of a story are.
type layout struct {
	shards int
	spread bool                        // objects are in all partitions, if the story does not say in which
	nodes  []*messagedirector.Director // among which the state servers and all others are divided; none: they are in one process
}

func newWorld(t *testing.T, l layout) *world {
	w := &world{layout: l, t: t, backend: database.NewMemory(), programs: map[string]*program{}, show: map[string]bool{}}
	w.game = w.registry()
	w.names = scenario.NewWorld(w.game.Schema())
	if l.spread {
		for p := range do.Partition(partitions) {
			w.names.Spread = append(w.names.Spread, p)
		}
	}
	var err error
	w.Cluster, err = cluster.New(cluster.Config{
		Now: begins, Backend: w.backend, Partitions: partitions - 1, Shards: l.shards, Nodes: l.nodes, ID: w.names.ID, Sent: w.sent, Carried: w.carried,
		Interests: clientagent.InterestAny,
	})
	require.NoError(t, err)
	t.Cleanup(w.close)
	return w
}

// sent prints a message between the roles and AIs.
func (w *world) sent(m wire.Message) {
	if w.show["messages"] {
		w.say("%s", w.names.Printer.Message(m))
	}
}

// carried prints a frame between a client and its agent, on the stream (->) or in a datagram (~>).
func (w *world) carried(c *cluster.Conn, toClient, datagram bool, b []byte) {
	arrow := " -> "
	if datagram {
		arrow = " ~> "
	}
	way := c.Name + arrow + "agent1"
	if toClient {
		way = "agent1" + arrow + c.Name
	}
	for len(b) > 0 {
		f, n, err := wire.NextFrame(b)
		require.NoError(w.t, err)
		b = b[n:]
		text := w.names.Printer.Frame(f) // always, because the printer learns aliases
		if w.show["frames"] {
			w.say("%s: %s", way, text)
		}
	}
}

// wait advances the clock.
func (w *world) wait(d time.Duration) {
	for end := w.Now() + int64(d); w.Now() < end; {
		w.Tick(min(cluster.Stride, time.Duration(end-w.Now())))
		for _, p := range w.order {
			p.tick()
		}
		w.Settle()
	}
}

// close ends all programs, so that no handler is left behind, and frees the nodes for the next story.
func (w *world) close() {
	for _, p := range slices.Clone(w.order) {
		p.end()
	}
	w.Close()
}

// say writes a line of output.
func (w *world) say(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	for id, name := range w.names.Printer.Names {
		text = strings.ReplaceAll(text, id.String(), name)
	}
	w.lines.WriteString(text + "\n")
}

// nameOf returns the name of an object, session or process in the story.
func (w *world) nameOf(id do.ID) string {
	if name := w.names.Printer.Names[id]; name != "" {
		return name
	}
	return id.String()
}

// random returns the same sequence of numbers in each run.
func (w *world) random() uint64 {
	w.drawn++
	return w.drawn
}
