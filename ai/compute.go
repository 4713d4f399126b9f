package ai

import (
	"context"
	"runtime"
	"sync"
)

// spareCores has an element for each function of Compute that runs. All repositories share it, as they do the cores.
var spareCores = sync.OnceValue(func() chan struct{} {
	return make(chan struct{}, max(1, runtime.GOMAXPROCS(0)-1))
})

// Compute is [Repository.Offload] for work that keeps a core busy, such as finding a path. The process runs one such
// function fewer than it has cores, and at least one, so the loop is not crowded out. The others wait for their turn,
// and are dropped if the handler's deadline comes first. fn must not use objects, and should not wait for anything.
func (r *Repository) Compute(ctx context.Context, what string, fn func() error) error {
	wanted, abandon := context.WithCancel(context.Background()) // a handler's context need not end with its wait
	defer abandon()

	return r.Offload(ctx, what, func() error {
		select {
		case spareCores() <- struct{}{}:
		case <-wanted.Done():
			return wanted.Err()
		}
		defer func() { <-spareCores() }()

		runtime.Gosched() // with a single core, the loop gets a turn between two functions
		if err := wanted.Err(); err != nil {
			return err
		}
		return fn()
	})
}
