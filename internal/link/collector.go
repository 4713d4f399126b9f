package link

import "runtime/metrics"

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
