//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sync"
	"sync/atomic"

	"github.com/otpd/otpd/bench/load"
)

// pair is two rows whose CPU times are compared. Their servers run at once on the same core, because the speed of a
// virtual machine changes within seconds.
type pair struct{ ours, theirs row }

// pairs returns each row with Colyseus, and with itself at earlier commits, if those are among the rows.
func pairs(rows []row) (all []pair) {
	for _, r := range rows {
		for _, peer := range rows {
			rival := peer.system == colyseus && peer.table == r.table && peer.players == r.players &&
				peer.unrewarded == r.unrewarded && r.commit == ""
			earlier := peer.name() == r.name()+"@"+peer.commit

			if peer != r && (rival || earlier) {
				all = append(all, pair{r, peer})
			}
		}
	}
	return all
}

// pairsWith returns each row with the same peer. A row may be its own peer, which shows the error of the method.
func pairsWith(rows []row, peer row) (all []pair) {
	for _, r := range rows {
		theirs := peer
		theirs.twin = r.name() == peer.name()
		all = append(all, pair{r, theirs})
	}
	return all
}

// names returns the keys of both sides in results.
func (p pair) names() (ours, theirs string) {
	return p.ours.name() + " beside " + p.theirs.name(), p.theirs.name() + " beside " + p.ours.name()
}

// measurePair runs both rows once, with the same measured time.
func (l *lab) measurePair(ctx context.Context, p pair) (both [2]load.Result, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	var (
		work   sync.WaitGroup
		ready  [2]atomic.Bool
		failed [2]error
	)
	for side, r := range []row{p.ours, p.theirs} {
		mayBegin := func() bool {
			ready[side].Store(true)
			return ready[1-side].Load()
		}
		work.Go(func() {
			if both[side], failed[side] = l.measure(ctx, r, mayBegin); failed[side] != nil {
				cancel()
			}
		})
	}
	work.Wait()
	return both, errors.Join(failed[:]...)
}

// ratio is the geometric mean of the ratios of a pair's rounds, with its 95 % confidence interval.
type ratio struct {
	mean, low, high float64
	rounds          int
}

func (all results) ratio(p pair) ratio {
	ours, theirs := p.names()

	var sum, squares float64
	for round, x := range all[ours] {
		step := math.Log(cost(x) / cost(all[theirs][round]))
		sum += step
		squares += step * step
	}

	rounds := len(all[ours])
	n := float64(rounds)
	mean := sum / n
	margin := student(n-1) * math.Sqrt(max(0, squares-sum*mean)/(n-1)/n)
	return ratio{math.Exp(mean), math.Exp(mean - margin), math.Exp(mean + margin), rounds}
}

// student returns the 97.5 % quantile of Student's t distribution. From four degrees of freedom on, the approximation
// is within 2 %.
func student(degrees float64) float64 {
	if exact, ok := map[float64]float64{1: 12.71, 2: 4.30, 3: 3.18}[degrees]; ok {
		return exact
	}
	return 1.96 + 2.37/degrees + 3.6/(degrees*degrees)
}

// interval returns the confidence interval in brackets, or nothing if there was only one round.
func (r ratio) interval() string {
	if r.rounds < 2 {
		return ""
	}
	return fmt.Sprintf(" (%.2f to %.2f)", r.low, r.high)
}

// ratioLine is the result of a pair in the terminal.
func (all results) ratioLine(p pair) string {
	r := all.ratio(p)
	return fmt.Sprintf("%s against %s: %.3f%s in %d rounds",
		p.ours.name(), p.theirs.name(), r.mean, r.interval(), r.rounds)
}
