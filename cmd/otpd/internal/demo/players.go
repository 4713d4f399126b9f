package demo

import "slices"

// agentOf returns where a bot connects: with its own agent, or if that is gone, with another one.
func agentOf(bot int, agents []string, w world) func() string {
	return func() string {
		to := agents[bot%len(agents)]
		if now := w.addrs(); len(now) > 0 && !slices.Contains(now, to) {
			return now[bot%len(now)]
		}
		return to
	}
}
