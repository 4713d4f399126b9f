package commands

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/stored/tending"
)

type zonesCmd struct {
	List  zonesListCmd  `cmd:"" help:"List the stored zones of a paged parent, and whether they have changed."`
	Prune zonesPruneCmd `cmd:"" help:"Remove the zones that have not changed since they were generated."`
	Reset zonesResetCmd `cmd:"" help:"Remove the things in some zones, also what players have built. They are generated anew."`

	Restore zonesRestoreCmd `cmd:"" help:"Put the things in some zones back as they are in a backup."`
}

type zonesListCmd struct {
	Flags
	Parent string `arg:"" help:"The id of a paged parent, as otpd map lists it."`
}

// Run prints the zones.
func (c *zonesListCmd) Run() error {
	all := api.StoredZones{Zones: []api.StoredZone{}}
	err := c.With(func(ctx context.Context, daemon *Client) error {
		daemon.extraTime = api.TendingTime
		for after := ""; ; {
			var page api.StoredZones
			err := daemon.Get(ctx, Path("zones", c.Parent), query{"after": after}, &page)
			if page.Note != "" {
				return errors.New(page.Note)
			}
			all.Zones = append(all.Zones, page.Zones...)
			if err != nil || page.Next == "" {
				return err
			}
			after = page.Next
		}
	})
	if err != nil {
		return err
	}

	slices.SortFunc(all.Zones, func(a, b api.StoredZone) int { return cmp.Compare(a.Zone, b.Zone) })
	return c.Print(all, func(p *Printer) { printStoredZones(p, all.Zones) })
}

func printStoredZones(p *Printer, zones []api.StoredZone) {
	word := map[bool]string{true: "yes", false: "no"}
	things, changed := 0, 0

	p.Head(len(zones), "", "ZONE", "THINGS", "GENERATED", "CHANGED", "PHASE")
	for _, z := range zones {
		p.Row(z.Zone, z.Things, word[z.Generated], word[z.Changed], z.Phase)
		things += z.Things
		if z.Changed {
			changed++
		}
	}
	p.Linef("%s with %s, %d changed", counted(len(zones), "zone"), counted(things, "thing"), changed)
}

// TendFlags are what pruning and resetting have in common.
type TendFlags struct {
	Flags
	Parent string `arg:"" help:"The id of a paged parent, as otpd map lists it."`
	DryRun bool   `help:"Only show what would be removed."`
}

type zonesPruneCmd struct {
	TendFlags
	Zones []do.Zone `arg:"" optional:"" help:"Only these zones. The default is all."`
}

// Run prunes the zones.
func (c *zonesPruneCmd) Run() error { return c.run("prune", "pruned", c.Zones) }

type zonesResetCmd struct {
	TendFlags
	Zones []do.Zone `arg:"" help:"The numbers of the zones."`
}

// Run resets the zones.
func (c *zonesResetCmd) Run() error { return c.run("reset", "reset", c.Zones) }

// run tends some zones, or all, and prints what it has done, also if an error has stopped it.
func (f *TendFlags) run(verb, done string, zones []do.Zone) error {
	all := api.TendedZones{Zones: []api.TendedZone{}, DryRun: f.DryRun}
	stopped := f.With(func(ctx context.Context, daemon *Client) error {
		Notef("world: %s", cmp.Or(f.URL, f.Data))
		daemon.extraTime = api.TendingTime

		left := slices.Compact(slices.Sorted(slices.Values(zones)))
		for after := ""; ; {
			asked := api.TendRequest{Zones: left[:min(len(left), tending.PageZones)], After: after, DryRun: f.DryRun}
			left = left[len(asked.Zones):]

			var page api.TendedZones
			err := daemon.Do(ctx, http.MethodPost, Path("zones", f.Parent, verb), asked, &page)
			all.Zones = append(all.Zones, page.Zones...)
			if err != nil || (page.Next == "" && len(left) == 0) {
				return err
			}
			after = page.Next
		}
	})
	if stopped != nil && len(all.Zones) == 0 {
		return stopped
	}

	if f.DryRun {
		done = "would " + verb
	}
	slices.SortFunc(all.Zones, func(a, b api.TendedZone) int { return cmp.Compare(a.Zone, b.Zone) })
	err := f.Print(all, func(p *Printer) {
		if len(zones) > 0 {
			p.Row("ZONE", "REMOVED", "KEPT", "SPARED")
			for _, z := range all.Zones {
				p.Row(z.Zone, z.Removed, z.Kept, z.Spared)
			}
		}
		p.Linef("%s %s", done, tendedSummary(all.Zones))
	})
	if stopped != nil {
		return fmt.Errorf("stopped before the last zone: %w", stopped)
	}
	return err
}

func tendedSummary(zones []api.TendedZone) string {
	done, things := 0, 0
	spared := make(map[string]int)
	for _, z := range zones {
		things += z.Removed
		if z.Spared == "" {
			done++
		} else {
			spared[z.Spared]++
		}
	}

	summary := counted(done, "zone") + " with " + counted(things, "thing")
	separator := "; spared: "
	for _, why := range slices.Sorted(maps.Keys(spared)) {
		summary += fmt.Sprintf("%s%d %s", separator, spared[why], why)
		separator = ", "
	}
	return summary
}
