package commands

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/sys/sleep"
)

// drainRemote drains the daemon of --url by the admin API, and waits until it no longer answers.
func (c *drainCmd) drainRemote(ctx context.Context, daemon *Client) error {
	Notef("world: %s", c.URL)
	if c.Cancel {
		if err := daemon.Do(ctx, http.MethodDelete, "/drain", nil, nil); err != nil {
			return err
		}
		fmt.Println("players are let in")
		return nil
	}

	asked := api.DrainRequest{To: c.To}
	if c.For != nil {
		asked.For = c.For.String()
	}
	var s api.Draining
	if err := daemon.Do(ctx, http.MethodPut, "/drain", asked, &s); err != nil {
		return err
	}

	name := s.Daemon
	for said := -1; s.Draining && s.Daemon == name; {
		if s.Players != said {
			said = s.Players
			printPlayersLeft(said, s.Until)
		}

		sleep.For(ctx, 100*time.Millisecond)
		err := daemon.Do(ctx, http.MethodGet, "/drain", nil, &s)
		refusal, answered := errors.AsType[*Refusal](err)
		switch {
		case ctx.Err() != nil:
			return errStillDraining
		case answered && refusal.Status < http.StatusInternalServerError: // a proxy reports a dead daemon by 502
			return err
		case err != nil:
			fmt.Printf("the daemon %q no longer answers\n", name)
			return nil
		}
	}

	if s.Daemon != name {
		return fmt.Errorf("the daemon %q was told to drain, but --url leads to %q now", name, s.Daemon)
	}
	return errNotDraining
}
