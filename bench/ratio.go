//go:build linux

package main

import (
	"fmt"
	"slices"
)

// ratio compares the costs of two rows. It counts only the rounds in which both have run, because the speed of a
// virtual machine drifts.
func (all results) ratio(r, peer row) float64 {
	ours, theirs := all[r.name()], all[peer.name()]
	rounds := min(len(ours), len(theirs))

	shared := results{r.name(): ours[:rounds], peer.name(): theirs[:rounds]}
	return cost(shared.median(r)) / cost(shared.median(peer))
}

// ratioRange returns the lowest and highest ratio of a round in brackets, or nothing if there was only one round.
func (all results) ratioRange(r, peer row) string {
	ours, theirs := all[r.name()], all[peer.name()]

	var ratios []float64
	for round := range min(len(ours), len(theirs)) {
		ratios = append(ratios, cost(ours[round])/cost(theirs[round]))
	}
	if len(ratios) < 2 {
		return ""
	}
	return fmt.Sprintf(" (%.2f to %.2f)", slices.Min(ratios), slices.Max(ratios))
}

// ratioLines compares a row with Colyseus and with itself at earlier commits, for the terminal.
func (all results) ratioLines(r row, rows []row) (lines string) {
	for _, peer := range rows {
		rival := peer.system == colyseus && peer.table == r.table && peer.players == r.players &&
			peer.unrewarded == r.unrewarded
		earlier := peer.name() == r.name()+"@"+peer.commit

		if peer != r && (rival || earlier) && all.have(peer) {
			ratio := figure(all.ratio(r, peer), 2) + all.ratioRange(r, peer)
			lines += "    CPU against " + peer.name() + ": " + ratio + "\n"
		}
	}
	return lines
}
