package link

import (
	"runtime"
	"runtime/metrics"
	"time"
)

// workers are places for connections over TCP whose first request has not come, one for every two cores. Those who play go first at each
// step of a handshake. Nobody has a place while it waits for its client.
type workers struct {
	places    chan struct{}
	players   *Yielder
	collector collector // Owned by who calls admit
}

func newWorkers() *workers {
	return &workers{places: make(chan struct{}, max(1, runtime.GOMAXPROCS(0)/2)), players: NewYielder()}
}

// admit waits until another handshake may begin. Few do while the garbage collector marks: of a busy core it takes slices of several
// milliseconds, for which players wait, and on an idle one it is done sooner and gives way to them.
func (w *workers) admit() {
	w.begin()
	defer w.rest()
	if w.collector.marks() {
		time.Sleep(gateLongest)
	}
}

func (w *workers) begin() {
	if w != nil {
		w.places <- struct{}{}
		w.players.Yield()
	}
}

func (w *workers) rest() {
	if w != nil {
		<-w.places
	}
}

// collector watches Go's garbage collector.
type collector struct {
	samples        [2]metrics.Sample
	cycles, pauses uint64 // at the first look after the end of a cycle
}

// marks reports whether a cycle is under way: it begins with a pause. It misses a cycle if nobody looked between that and the one before.
func (c *collector) marks() bool {
	c.samples[0].Name, c.samples[1].Name = "/gc/cycles/total:gc-cycles", "/sched/pauses/stopping/gc:seconds"
	metrics.Read(c.samples[:])
	if c.samples[0].Value.Kind() != metrics.KindUint64 || c.samples[1].Value.Kind() != metrics.KindFloat64Histogram {
		return false
	}
	cycles, pauses := c.samples[0].Value.Uint64(), uint64(0)
	for _, n := range c.samples[1].Value.Float64Histogram().Counts {
		pauses += n
	}
	if cycles != c.cycles {
		c.cycles, c.pauses = cycles, pauses
	}
	return pauses > c.pauses
}
