package commands

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/sys/sleep"
)

// mapCmd is `otpd map`.
type mapCmd struct {
	Parent string `arg:"" optional:"" placeholder:"PARENT[/ZONE]" help:"List the objects below this parent, or in one of its zones."`
	At     string `placeholder:"TIME" help:"As they were then. A time is 20:14, 2026-12-25, RFC 3339, or a duration before now such as 90s."`
	Limit  int    `default:"100" help:"The most objects to list, those of players first."`
	Zones  bool   `help:"List the zones of all paged parents that are not asleep."`
	Why    bool   `help:"Like --zones, with the reasons why each zone is awake."`
	Flags
}

// Run prints the parents, or the children of one.
func (c *mapCmd) Run() error {
	c.Zones = c.Zones || c.Why
	if c.Parent == "" && c.At != "" {
		return errors.New("--at needs a parent")
	}
	if c.Parent != "" && c.Zones {
		return usageError("--zones takes no parent")
	}
	if c.Parent != "" {
		return c.children()
	}
	if c.Zones {
		return show(&c.Flags, get("/map", nil), c.printZones)
	}
	return show(&c.Flags, get("/map", nil), func(p *Printer, m api.WorldMap) {
		p.Row("PARENT", "LOCATION", "GRID", "ZONES", "OBJECTS", "OWNED")
		for _, parent := range m.Containers {
			at, grid, owned := "", "", 0
			if parent.Parent != "" {
				at = fmt.Sprintf("%s/%d", parent.Parent, parent.Zone)
			}
			if g := parent.Grid; g != nil {
				grid = fmt.Sprintf("%dx%d", g.Cols, g.Rows)
			}
			for _, z := range parent.Zones {
				owned += z.Owned
			}
			p.Row(named(parent.Class, parent.ID, parent.Name), at, grid, len(parent.Zones), parent.Objects, owned)
		}
		if m.Truncated > 0 {
			p.Linef("%d smaller parents are left out.", m.Truncated)
		}
		p.Linef("Objects in memory: %d", m.Objects)
	})
}

func (c *mapCmd) printZones(p *Printer, m api.WorldMap) {
	row := func(cells ...any) {
		if !c.Why {
			cells = cells[:len(cells)-1]
		}
		p.Row(cells...)
	}

	row("ZONE", "PHASE", "HELD", "WATCHERS", "OBJECTS", "OWNED", "WHY")
	for _, parent := range m.Containers {
		why := map[uint32][]string{}
		for _, reason := range slices.Sorted(maps.Keys(parent.Reasons)) {
			for _, zone := range parent.Reasons[reason] {
				why[zone] = append(why[zone], reason)
			}
		}

		for _, z := range parent.Zones {
			if z.Phase != "" {
				row(fmt.Sprintf("%s/%d", parent.ID, z.Zone), z.Phase, z.Held, z.Watchers, z.Objects, z.Owned,
					strings.Join(why[z.Zone], ","))
			}
		}
	}
	p.Linef("All other zones of paged parents are asleep.")
}

func (c *mapCmd) children() error {
	parent, zone, _ := strings.Cut(c.Parent, "/")
	return show(&c.Flags, get(Path("map", parent), query{"zone": zone, "at": moment(c.At, time.Now()), "limit": strconv.Itoa(c.Limit)}), func(p *Printer, m api.MapObjects) {
		if m.Total == 0 {
			p.Linef("No objects are in %s. otpd map lists the parents, and otpd object find --zone=%[1]s what is stored there.", c.Parent)
			return
		}
		p.Row("OBJECT", "ZONE", "POSITION", "SESSION")
		for _, o := range m.Objects {
			position := ""
			if o.X != nil && o.Y != nil {
				position = fmt.Sprintf("%.6g, %.6g", *o.X, *o.Y)
			}
			p.Row(named(o.Class, o.ID, o.Name), o.Zone, position, o.Owner)
		}
		if m.Total > len(m.Objects) {
			p.Linef("%d of %d objects; see --limit.", len(m.Objects), m.Total)
		}
	})
}

// sumsCmd is `otpd sums`.
type sumsCmd struct {
	Name  string `arg:"" optional:"" help:"List the objects that gained or lost most of this sum: at its last jump, or in the given time."`
	Since string `placeholder:"TIME" help:"Compare with this time, not with the oldest count. A time is 20:14, 2026-12-25, RFC 3339, or a duration before now such as 1h."`
	Until string `placeholder:"TIME" help:"With a name: only changes up to this time."`
	Limit int    `default:"10" help:"With a name: the most objects to list."`
	Flags
}

// Run prints each sum, and then the jumps.
func (c *sumsCmd) Run() error {
	if c.Name == "" && c.Until != "" {
		return usageError("--until needs the name of a sum")
	}
	if c.Name != "" {
		return c.gains()
	}
	return show(&c.Flags, get("/sums", query{"since": moment(c.Since, time.Now())}), func(p *Printer, all api.Sums) { printSums(p, all.Sums) })
}

func (c *sumsCmd) gains() error {
	params := query{"since": moment(c.Since, time.Now()), "until": moment(c.Until, time.Now()), "limit": strconv.Itoa(c.Limit)}
	return c.showGains(params, func(p *Printer, all api.Gains) {
		p.Head(len(all.Objects), "", "NET", "CHANGES", "OBJECT", "LARGEST", "WHAT", "BY")
		for _, g := range all.Objects {
			l := g.Largest
			p.Row(fmt.Sprintf("%+.16g", g.Net), g.Changes, named(l.Class, l.Object, l.Name), l.ID, describeChange(l), l.By.Text)
		}
		printGainsTotal(p, &all)
	})
}

func printSums(p *Printer, sums []api.Sum) {
	if len(sums) == 0 {
		p.Linef("There are no sums. Declare some in the setting sums, such as gold=Avatar.Gold alarm 5%%.")
		return
	}
	plain := func(v float64) string { return strconv.FormatFloat(v, 'f', -1, 64) }
	p.Row("SUM", "VALUE", "COUNTED", "WAS", "AT", "THRESHOLD", "STATE")
	for _, s := range sums {
		state := cmp.Or(s.Error, "ok")
		if s.Alarm {
			state = strings.TrimSuffix("ALARM; "+s.Error, "; ")
		}
		if n := len(s.Points); n > 0 {
			p.Row(s.Name, plain(s.Points[n-1].Value), s.Points[n-1].Time, plain(s.Points[0].Value), s.Points[0].Time, s.Threshold, state)
		} else {
			p.Row(s.Name, "", "", "", "", s.Threshold, state)
		}
	}
	for _, s := range sums {
		jumped := false
		for i, point := range s.Points {
			if point.Jump && i > 0 {
				before := s.Points[i-1]
				p.Linef("%s jumped from %s to %s between %s and %s.", s.Name, plain(before.Value), plain(point.Value), text(before.Time), text(point.Time))
				jumped = true
			}
		}
		if jumped {
			p.Linef("To see who caused the last jump, run otpd sums %s.", s.Name)
		}
	}
}

// costsCmd is `otpd costs`.
type costsCmd struct {
	Limit int `default:"10" help:"The length of each list."`
	Flags
}

// Run measures for a second, unless that is being done already, and prints the result.
func (c *costsCmd) Run() error {
	return c.With(func(ctx context.Context, daemon *Client) error {
		var costs api.Costs
		for try := 0; costs.Seconds == 0 && try < 20; try++ {
			if try > 0 && !sleep.For(ctx, 500*time.Millisecond) {
				return ctx.Err()
			}
			if err := daemon.Get(ctx, "/costs", query{"limit": strconv.Itoa(c.Limit)}, &costs); err != nil {
				return err
			}
		}
		Warn(costs.Silent)
		return c.Print(costs, func(p *Printer) {
			row := func(first, second any, cost api.Cost) {
				p.Row(first, second, fmt.Sprintf("%.1f", cost.Updates), fmt.Sprintf("%.0f", cost.Bytes), fmt.Sprintf("%.0f", cost.Delivered))
			}
			p.Row("CLASS", "FIELD", "UPDATES/S", "BYTES/S", "DELIVERED/S")
			for _, f := range costs.Fields {
				row(f.Class, f.Field, f.Cost)
			}
			p.Linef("")
			p.Row("ZONE", "WATCHERS", "UPDATES/S", "BYTES/S", "DELIVERED/S")
			for _, z := range costs.Zones {
				row(named(z.Class, fmt.Sprintf("%s/%d", z.Parent, z.Zone), z.Name), z.Watchers, z.Cost)
			}
		})
	})
}

// aisCmd is `otpd ais`.
type aisCmd struct{ Flags }

// Run prints the AIs, and then their slow handlers, retries and panics.
func (c *aisCmd) Run() error {
	return show(&c.Flags, get("/ais", nil), func(p *Printer, all api.AIs) { printAIs(p, all.AIs) })
}

func printAIs(p *Printer, ais []api.AIProcess) {
	p.Head(len(ais), "No AI process has joined.", "AI", "NAME", "TICKS", "LATE", "PANICS", "BUILD", "SCHEMA", "RUNS")
	for _, a := range ais {
		var runs []string
		for _, c := range a.Classes {
			runs = append(runs, fmt.Sprintf("%d %s", c.Objects, c.Class))
		}
		schema := a.Schema
		if a.Newest {
			schema += " (newest)"
		} else if schema != "" {
			schema += " (older)"
		}
		if r := a.Report; r != nil {
			p.Row(a.ID, a.Name, r.Ticks, r.LateTicks, r.Panics, a.Build, schema, strings.Join(runs, ", "))
		} else {
			p.Row(a.ID, "(no report)", "", "", "", "", "", strings.Join(runs, ", "))
		}
	}
	ais = slices.DeleteFunc(slices.Clone(ais), func(a api.AIProcess) bool { return a.Report == nil })
	row := p.Section("SLOW HANDLER", "AI", "RUNS", "LAST", "LONGEST", "OBJECT")
	for _, a := range ais {
		for _, h := range a.Report.Slow {
			row(h.Handler, a.Name, h.Count, h.Last, fmt.Sprintf("%.0f ms", h.Longest), named(h.Class, h.Object, ""))
		}
	}
	row = p.Section("CAUSE OF RETRIES", "AI", "RETRIES")
	for _, a := range ais {
		for _, r := range a.Report.Retries {
			row(r.Cause, a.Name, r.Count)
		}
	}
	row = p.Section("PANICKED", "AI", "TIME", "OBJECT", "ERROR")
	for _, a := range ais {
		for _, f := range a.Report.Faults {
			row(f.Handler, a.Name, f.Time, named(f.Class, f.Object, ""), f.Error)
		}
	}
}

// tracePause is the time between two polls. It allows 5,000 messages a second from each daemon.
const tracePause = 200 * time.Millisecond

// traceCmd is `otpd trace`.
type traceCmd struct {
	Object string `arg:"" optional:"" help:"Only messages about this object."`
	Class  string `help:"Only objects of this class, or of one that inherits from it."`
	Field  string `help:"Only this field, event or call."`
	Zone   string `placeholder:"PARENT[/ZONE]" help:"Only this zone, or the zones of this parent."`
	Player string `placeholder:"PLAYER" help:"Only what this player sends, causes, or is sent."`
	Limit  uint   `help:"End after so many messages; 0: at Ctrl+C."`
	Flags
}

// Run prints a line for each message. All else goes to the standard error.
func (c *traceCmd) Run() error {
	return c.With(func(ctx context.Context, daemon *Client) error {
		params := query{"object": c.Object, "class": c.Class, "field": c.Field, "zone": c.Zone, "session": c.Player}
		var silent []api.Silent
		for printed := uint(0); ; {
			var t api.Trace
			if err := daemon.Get(ctx, "/trace", params, &t); ctx.Err() != nil {
				return nil
			} else if err != nil {
				return err
			}
			if params["cursor"] == "" {
				Notef("tracing: > is a message to a state server, < one from it")
			}
			if t.Gap {
				Notef("the trace was interrupted, and messages may be missing")
			}
			if !slices.Equal(silent, t.Silent) {
				Warn(t.Silent)
			}
			params["cursor"], silent = t.Cursor, t.Silent
			for _, m := range t.Messages {
				err := c.Print(m, func(p *Printer) { p.Linef("%s", describeMessage(&m)) })
				if printed++; err != nil || printed == c.Limit {
					return err
				}
			}
			if t.Dropped > 0 {
				Notef("%d messages were dropped: narrow the trace", t.Dropped)
			}
			if !sleep.For(ctx, tracePause) {
				return nil
			}
		}
	})
}

func describeMessage(m *api.TraceMessage) string {
	arrow, peer := ">", "from "+m.From
	if m.Sent {
		arrow, peer = "<", "to "+strings.Join(m.To, ", ")
	}
	var parts []string
	for _, p := range m.Parts {
		words := []string{p.Step, named(p.Class, p.Object, p.Name)}
		if p.Location != "" {
			words = append(words, "in "+p.Location)
		}
		for _, v := range p.Values {
			words = append(words, v.Field+"="+cmp.Or(text(api.Value{Value: v.Value, Hidden: v.Hidden}), fmt.Sprintf("(%d bytes)", v.Bytes)))
		}
		parts = append(parts, strings.TrimSpace(strings.Join(words, " ")))
	}
	if m.Omitted > 0 {
		parts = append(parts, fmt.Sprintf("%d more", m.Omitted))
	}
	if m.Error != "" {
		parts = append(parts, "refused: "+m.Error)
	}
	return strings.TrimSuffix(fmt.Sprintf("%s %s %s %s %s: %s", timeOfDay(m.Time), m.Cause, arrow, m.Type, peer, strings.Join(parts, "; ")), ": ")
}
