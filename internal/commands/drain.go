package commands

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"github.com/otpd/otpd/internal/daemon"
)

// drainCmd is `otpd drain`.
type drainCmd struct {
	whichDaemon
	For    *time.Duration `placeholder:"DURATION" help:"How long players may stay. Default: the daemon's setting drain."`
	To     *string        `placeholder:"ADDRESS" help:"Where games send their players. Default: the daemon's setting drain_to."`
	Cancel bool           `help:"Stop draining and accept players again."`
	remoteDaemon
}

// Run makes the daemon drain, and waits until it has ended.
func (c *drainCmd) Run() error {
	if c.URL != "" {
		return c.with(c.drainRemote)
	}

	r, err := c.find()
	if err != nil {
		return err
	}
	ctx := daemon.UntilSignal()
	if c.Cancel {
		if _, err := r.drain(ctx, http.MethodDelete, nil); err != nil {
			return err
		}
		fmt.Println("players are let in")
		return nil
	}
	ask := url.Values{}
	if c.For != nil {
		ask.Set("for", c.For.String())
	}
	if c.To != nil {
		ask.Set("to", *c.To)
	}
	s, err := r.drain(ctx, http.MethodPut, ask)
	if err != nil {
		return err
	}
	return r.follow(ctx, s)
}

// errNotDraining is returned if draining was cancelled.
var errNotDraining = errors.New("the drain was cancelled")

// errStillDraining is returned if the command is interrupted.
var errStillDraining = errors.New("the daemon is still draining: otpd drain --cancel lets players in again")

func printPlayersLeft(players int, until time.Time) {
	fmt.Printf("players left: %d, until %s\n", players, until.Local().Format(time.TimeOnly))
}

// drain sends a request to the daemon's page for draining.
func (r *running) drain(ctx context.Context, method string, ask url.Values) (s daemon.DrainStatus, err error) {
	found, err := r.request(ctx, method, "/drain?"+ask.Encode(), &s)
	if err == nil && !found && method != http.MethodDelete {
		err = errNotDraining
	}
	return s, err
}

// EndTime limits how long the daemon may take to end after the last player has left.
const EndTime = 30 * time.Second

// follow prints how many players are left, until the daemon has written everything and ended.
func (r *running) follow(ctx context.Context, s daemon.DrainStatus) error {
	look := time.Tick(100 * time.Millisecond)
	said, heard := -1, time.Now()
	for {
		if s.Players != said {
			said = s.Players
			printPlayersLeft(said, s.Until)
		}
		select {
		case <-look:
		case <-ctx.Done():
			return errStillDraining
		}
		now, err := r.drain(ctx, http.MethodGet, nil)
		// The daemon removes its files last. Another one may have started since.
		if still, _ := findDaemon(r.data); still == nil || still.key != r.key {
			fmt.Println("the daemon has ended")
			return nil
		}
		switch {
		case err == nil:
			s, heard = now, time.Now()
		case errors.Is(err, errNotDraining):
			return err
		case time.Since(heard) > EndTime:
			return fmt.Errorf("the daemon did not shut down cleanly: %w", err)
		}
	}
}
