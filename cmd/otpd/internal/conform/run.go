package conform

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"sync"
	"time"

	"github.com/otpd/otpd/internal/subprocess"
)

// exitTime is how long a driver has to exit after the last scenario, before it is killed.
const exitTime = 5 * time.Second

// Run starts the driver's command with OTPD_CONFORM in its environment, and plays scenarios with it. Without a command it waits for
// a driver that somebody else starts. out gets a line for each scenario, and the totals last. log gets the driver's own output. The
// error says that scenarios have failed, or why the rest could not be played; these count as failed.
func (s *Suite) Run(ctx context.Context, scenarios []*Scenario, command []string, out, log io.Writer) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stop := s.Finish
	if len(command) == 0 {
		fmt.Fprintf(log, "waiting for a driver at %s\n", s.URL())
	} else {
		var err error
		if stop, err = s.launch(command, log, cancel); err != nil {
			return err
		}
	}
	var (
		work    sync.WaitGroup
		results = tally{out: out}
		err     error
	)
	for _, sc := range scenarios {
		var d *Driver
		if d, err = s.Next(ctx); err != nil {
			break
		}
		work.Go(func() { results.add(sc, d.Play(ctx, sc)) })
	}
	work.Wait()
	failed := len(scenarios) - results.passed - results.skipped
	if err == nil && failed > 0 {
		err = errors.Join(context.Cause(ctx), fmt.Errorf("%d of %d scenarios failed", failed, len(scenarios)))
	}
	stop()
	fmt.Fprintf(out, "%d passed, %d failed, %d skipped\n", results.passed, failed, results.skipped)
	return err
}

// launch starts a driver. exited is called when it ends, and stop makes it end.
func (s *Suite) launch(command []string, log io.Writer, exited func(error)) (stop func(), err error) {
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Env = append(os.Environ(), "OTPD_CONFORM="+s.URL())
	cmd.Stdout, cmd.Stderr, cmd.WaitDelay = log, log, time.Second
	driver, err := subprocess.Start(cmd)
	if err != nil {
		return nil, fmt.Errorf("start the driver: %w", err)
	}
	go func() {
		<-driver.Done
		exited(fmt.Errorf("the driver ended before the suite did: %s", cmd.ProcessState))
	}()
	return func() {
		s.Finish()
		wait := exitTime
		if s.lastUsed.Load() == 0 {
			wait = 0 // it has never connected, so it cannot be told
		}
		_ = driver.Wait(wait) // exited is told
	}, nil
}

// tally prints and counts results.
type tally struct {
	mu sync.Mutex
	// Guarded by mu.
	out             io.Writer
	passed, skipped int
}

func (t *tally) add(s *Scenario, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case err == nil:
		t.passed++
		fmt.Fprintf(t.out, "ok    %s\n", s.Name)
	case errors.Is(err, ErrSkipped):
		t.skipped++
		fmt.Fprintf(t.out, "skip  %s: %v\n", s.Name, err)
	default:
		fmt.Fprintf(t.out, "FAIL  %s\n      %s\n      %s\n", s.Name, s.Rule, strings.ReplaceAll(err.Error(), "\n", "\n      "))
	}
}
