package commands

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/otpd/otpd/internal/admin"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/stored/receipt"
	"github.com/otpd/otpd/internal/sys/sleep"
)

type objectAddCmd struct {
	Flags
	Target  string   `arg:"" name:"id|class" help:"An object's id, or a class for all its stored objects."`
	Amounts []string `arg:"" name:"field=amount" sep:"none" help:"Gold=100, Gold=-5, or Bag.crown=1 for a map."`
	Once    string   `placeholder:"NAME" help:"Name the addition, so that no object gets it twice. A class needs it."`
	Zone    *string  `placeholder:"PARENT[/ZONE]" help:"Only objects in this zone, or below this parent."`
	Where   []string `placeholder:"FIELD=VALUE" sep:"none" help:"Only objects whose field equals this value."`
	DryRun  bool     `help:"Only show what would be added."`
	Limit   int      `default:"100" help:"The most objects to list of those that cannot take it."`
}

// addPatience is how long a step of an addition is repeated while the daemon reports a failure that may pass.
const addPatience = time.Minute

// Run adds to one object, or to many.
func (c *objectAddCmd) Run() error {
	asked := api.AddRequest{Once: c.Once, Add: c.Amounts, DryRun: c.DryRun}

	// A variable that a script has left empty must not widen the addition to everybody.
	switch {
	case len(c.Where) > 1, len(c.Where) == 1 && !equality.MatchString(c.Where[0]):
		return usageError("--where takes one FIELD=VALUE, and only tests for equality")
	case c.Zone != nil && *c.Zone == "":
		return usageError("--zone takes PARENT/ZONE or PARENT")
	case c.Limit < 0:
		return usageError("--limit takes a number from 0")
	}
	asked.Field, asked.Value, _ = strings.Cut(strings.Join(c.Where, ""), "=")
	if c.Zone != nil {
		asked.Zone = *c.Zone
	}

	if _, err := admin.ParseID(c.Target); err == nil {
		return c.addToOne(asked)
	}
	if c.Once == "" && !c.DryRun {
		return usageError("%q is not an id. For one player, otpd account objects PLAYER lists the ids. "+
			"For a class, add --once=NAME, by which the addition can be resumed", c.Target)
	}
	asked.Class = c.Target
	return c.addToMany(asked)
}

func (c *objectAddCmd) addToOne(asked api.AddRequest) error {
	var added api.AddedToOne
	err := c.With(func(ctx context.Context, daemon *Client) error {
		Notef("world: %s", cmp.Or(c.URL, c.Data))
		if asked.Once == "" {
			now, err := daemon.clock(ctx)
			if err != nil {
				return err
			}
			asked.Once = receipt.NewName(now)
		}
		return addStep(ctx, daemon, Path("objects", c.Target, "additions"), &asked, &added)
	})
	if err != nil {
		return err
	}

	return c.Print(added, func(p *Printer) {
		if added.Had {
			p.Linef("%s had it already", text(added.Object))
			return
		}
		p.Linef("%s to %s", c.verb(), text(added.Object))
		for _, change := range added.Changes {
			p.Linef("  %s", change)
		}
	})
}

// clock returns the daemon's time. A name that was dated by a fast clock on this machine would look newer than a loss
// of transactions that has taken its receipt.
func (c *Client) clock(ctx context.Context) (time.Time, error) {
	ctx, cancel := context.WithTimeout(ctx, answerTime)
	defer cancel()

	req, err := http.NewRequestWithContext(ctx, http.MethodHead, c.url+"/", nil)
	if err != nil {
		return time.Time{}, err
	}
	resp, err := c.transport.RoundTrip(req)
	if err != nil {
		return time.Time{}, fmt.Errorf("cannot reach the daemon at %s: %w", c.url, err)
	}
	defer func() { _ = resp.Body.Close() }()

	now, _ := http.ParseTime(resp.Header.Get("Date")) // without one, the name counts as older than any loss
	return now, nil
}

func (c *objectAddCmd) addToMany(asked api.AddRequest) error {
	all := api.AddedToMany{LeftOut: []api.LeftOut{}, DryRun: c.DryRun}
	err := c.With(func(ctx context.Context, daemon *Client) error {
		Notef("world: %s", cmp.Or(c.URL, c.Data))
		for {
			var step api.AddedToMany
			if err := addStep(ctx, daemon, "/additions", &asked, &step); err != nil {
				return err
			}

			all.Count(step.AddCounts)
			all.LeftOut = append(all.LeftOut, step.LeftOut[:min(len(step.LeftOut), c.Limit-len(all.LeftOut))]...)
			if step.Next == "" {
				return nil
			}
			asked.After = step.Next
			Notef("so far: %s", c.summary(all.AddCounts))
		}
	})
	if err != nil {
		return err
	}

	err = c.Print(all, func(p *Printer) {
		p.Head(len(all.LeftOut), "", "LEFT OUT", "REASON")
		for _, o := range all.LeftOut {
			p.Row(o.ObjectRef, o.Reason)
		}
		if unlisted := all.AtLimit + all.Failed - len(all.LeftOut); unlisted > 0 {
			p.Linef("%d more are left out: a higher --limit lists them", unlisted)
		}
		p.Linef("%s", c.summary(all.AddCounts))
	})
	if err == nil && all.Failed > 0 {
		return fmt.Errorf("it has failed for %s: the same command tries them again", counted(all.Failed, "object"))
	}
	return err
}

// addStep makes one request, and repeats it through a failover. That is safe because the addition has a name.
func addStep(ctx context.Context, daemon *Client, path string, asked *api.AddRequest, answer any) error {
	for began := time.Now(); ; {
		err := daemon.Do(ctx, http.MethodPost, path, asked, answer)
		refusal, answered := errors.AsType[*Refusal](err)
		switch {
		case err == nil, answered && refusal.Status < http.StatusInternalServerError:
			return err
		case answered && time.Since(began) < addPatience:
			Notef("trying again: %v", err)
			sleep.For(ctx, time.Second)
			continue
		case ctx.Err() != nil:
			err = errors.New("interrupted")
		}

		if asked.DryRun {
			return err
		}
		return fmt.Errorf("%w\nto finish it, run it again with --once=%s: no object gets it twice", err, asked.Once)
	}
}

func (c *objectAddCmd) verb() string {
	if c.DryRun {
		return "would add"
	}
	return "added"
}

func (c *objectAddCmd) summary(counts api.AddCounts) string {
	summary := c.verb() + " to " + counted(counts.Added, "object")
	if counts.Had > 0 {
		summary += fmt.Sprintf("; %d had it already", counts.Had)
	}
	if counts.AtLimit > 0 {
		summary += fmt.Sprintf("; %d at a limit", counts.AtLimit)
	}
	if counts.Failed > 0 {
		summary += fmt.Sprintf("; %d failed", counts.Failed)
	}
	return summary
}
