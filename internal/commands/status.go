package commands

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/daemon/printable"
)

// statusCmd is `otpd status`.
type statusCmd struct {
	whichDaemon
	remoteDaemon
	JSON bool `help:"Print one JSON object."`
}

// remoteDaemon is the flags that name one daemon on another machine. OTPD_URL names a world by any of its daemons, so
// it does not count.
type remoteDaemon struct {
	URL      string `name:"url" help:"Instead of --data: the admin port of the daemon. Needs --operator."`
	Operator string `env:"OTPD_OPERATOR" placeholder:"NAME" help:"With --url: log in as this operator."`
	Pin      string `env:"OTPD_PIN" placeholder:"HEX" help:"With --url: the SHA-256 in client.pin."`
}

func (r *remoteDaemon) with(run func(context.Context, *Client) error) error {
	return (&Flags{URL: r.URL, Operator: r.Operator, Pin: r.Pin}).With(run)
}

// read asks the daemon that the flags name. On its own machine that needs no login, and so no database.
func (c *statusCmd) read() (s daemon.Status, err error) {
	if c.URL != "" {
		err = c.with(func(ctx context.Context, d *Client) error { return d.Get(ctx, "/status", nil, &s) })
		return s, err
	}

	r, err := c.find()
	if err != nil {
		return s, err
	}
	_, err = r.request(daemon.UntilSignal(), http.MethodGet, "/status", &s)
	return s, err
}

// Run prints how all daemons are, as one of them sees them.
func (c *statusCmd) Run() error {
	s, err := c.read()
	if err != nil {
		return err
	}
	if c.JSON {
		out := json.NewEncoder(os.Stdout)
		out.SetIndent("", "  ")
		return out.Encode(s)
	}
	return PrintStatus(os.Stdout, &s)
}

// PrintStatus prints a line for each daemon, what is wrong with them, the database and the AI processes.
func PrintStatus(out io.Writer, s *daemon.Status) error {
	t := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, "DAEMON\tBUS\tSTATE\tROLES\tPARTITIONS\tOBJECTS\tSESSIONS\tCPU\tRELEASE")
	for i := range s.Daemons {
		d := &s.Daemons[i]
		figures := "-\t-\t-\t-\t-"
		if d.Release != "" { // else it has said nothing
			partitions, objects, sessions := 0, uint64(0), 0
			for _, h := range d.Hosts {
				partitions += len(h.Partitions)
				objects += h.Objects
			}
			for _, a := range d.Agents {
				sessions += a.Sessions
			}
			figures = fmt.Sprintf("%d\t%d\t%d\t%.0f %%\t%s", partitions, objects, sessions, 100*d.CPU, d.Release)
		}
		fmt.Fprintf(t, "%s\t%s\t%s\t%s\t%s\n", d.Name, cmp.Or(d.Bus, "-"), d.State, cmp.Or(strings.Join(d.Roles, ", "), "-"), figures)
	}
	if err := t.Flush(); err != nil {
		return err
	}
	for _, d := range s.Daemons {
		if d.NotRenewed != "" {
			fmt.Fprintln(out, printable.Line("the certificate of "+strings.TrimSpace(d.Name+" "+d.Bus)+" has not been renewed: "+d.NotRenewed))
		}
		if d.Reason != "" {
			fmt.Fprintf(out, "%s is %s: %s\n", strings.TrimSpace(d.Name+" "+d.Bus), d.State, d.Reason)
		}
		for _, a := range d.Agents {
			if a.Unreachable {
				fmt.Fprintf(out, "players cannot reach %s at %s: their sessions have moved to other daemons\n", d.Name, a.Address)
			}
		}
	}
	printShards(out, s)
	printDatabase(out, s.Database)
	for _, line := range describeBackups(s.Daemons) {
		fmt.Fprintln(out, printable.Line(line))
	}
	printUpgrade(out, s)
	printReach(out, s)
	printProcesses(out, s)
	printFailedStarts(out, s)
	printStalling(out, s)
	if len(s.Vacant) > 0 {
		fmt.Fprintf(out, "no daemon hosts these partitions right now: %s\n", listed(s.Vacant))
	}
	return nil
}

// printShards prints the owner and the standby of each shard. Names that are not unique get the address of the bus.
func printShards(out io.Writer, s *daemon.Status) {
	name := func(id do.ID) string {
		for _, d := range s.Daemons {
			switch {
			case d.ID != id:
			case slices.ContainsFunc(s.Daemons, func(o daemon.DaemonStatus) bool { return o.Name == d.Name && o.ID != id }):
				return d.Name + " " + d.Bus
			default:
				return d.Name
			}
		}
		return id.String()
	}
	for _, one := range s.Shards {
		switch {
		case one.Owner.IsZero():
			fmt.Fprintf(out, "shard %d: %s\n", one.Shard, one.Unprotected)
		case one.Standby.IsZero():
			fmt.Fprintf(out, "shard %d: %s owns it; unprotected: %s\n", one.Shard, name(one.Owner), one.Unprotected)
		default:
			fmt.Fprintf(out, "shard %d: %s owns it; standby: %s\n", one.Shard, name(one.Owner), name(one.Standby))
			if one.StandbyDelay > 0 {
				fmt.Fprintf(out, "%s is a slow standby: shard %d has waited for it for %.1f s of the last 30 s\n", name(one.Standby), one.Shard, one.StandbyDelay)
			}
		}
	}
}

func printDatabase(out io.Writer, db daemon.DatabaseStatus) {
	if db.State == "" { // the daemon is older than this program
		return
	}
	line := fmt.Sprintf("database: %s, %s", db.Engine, db.State)
	if db.Lag >= 1 {
		line += fmt.Sprintf(", %.0f s behind", db.Lag)
	}
	if db.Unwritten > 0 {
		line += fmt.Sprintf(", unwritten objects: %d", db.Unwritten)
	}
	if db.Reason != "" {
		line += ": " + strings.Join(strings.Fields(db.Reason), " ")
	}
	fmt.Fprintln(out, printable.Lines(line))
}

// printReach prints which daemons reach the database, if some do not, and which reach it slowly.
func printReach(out io.Writer, s *daemon.Status) {
	var reached []string
	missed := false
	for i := range s.Daemons {
		d := &s.Daemons[i]
		if name := strings.TrimSpace(d.Name + " " + d.Bus); d.ReachesDatabase() {
			reached = append(reached, name)
			if d.SlowDatabase > 0 {
				fmt.Fprintf(out, "%s is %.0f ms away from the database\n", printable.Lines(name), 1000*d.SlowDatabase)
			}
		} else if d.NoDatabase != "" {
			missed = true
			fmt.Fprintln(out, printable.Lines(name+" cannot reach the database: "+strings.Join(strings.Fields(d.NoDatabase), " ")))
		}
	}
	if missed || s.Database.State == daemon.DatabaseAway && len(s.Daemons) > 1 {
		fmt.Fprintln(out, printable.Lines("the database is reached by: "+cmp.Or(strings.Join(reached, ", "), "no daemon")))
	}
}

// printProcesses prints the AI processes, and who has each role.
func printProcesses(out io.Writer, s *daemon.Status) {
	names := func(list ...daemon.Process) string {
		var all []string
		for _, p := range list {
			all = append(all, processName(s, p))
		}
		return printable.Lines(strings.Join(all, ", "))
	}
	if len(s.Processes) > 0 || len(s.AIRoles)+len(s.Pools) == 0 {
		fmt.Fprintf(out, "AI processes: %s\n", cmp.Or(names(s.Processes...), "none has joined"))
	}
	for _, r := range s.AIRoles {
		active, waiting := "no process is active", "no standby"
		if r.Active != nil {
			active = names(*r.Active) + " is active"
		}
		if len(r.Waiting) > 0 {
			waiting = "standby: " + names(r.Waiting...)
		}
		fmt.Fprintf(out, "AI role %s: %s; %s\n", printable.Lines(r.Role), active, waiting)
	}
	all := slices.Clone(s.Processes)
	for _, pool := range s.Pools {
		title := "AI pool " + printable.Line(pool.Name)
		if len(pool.Members) == 0 {
			fmt.Fprintf(out, "%s: no process is active\n", title)
		}
		for _, m := range pool.Members {
			fmt.Fprintf(out, "%s: %s, instances: %d, objects: %d\n", title, names(m.Process), m.Instances, m.Objects)
			all = append(all, m.Process)
		}
	}
	for _, r := range s.AIRoles { // games in a daemon's own process are only here
		if r.Active != nil {
			all = append(all, *r.Active)
		}
		all = append(all, r.Waiting...)
	}
	for i, p := range all {
		if p.Schema == "" || slices.Contains(all[:i], p) {
			continue
		}
		age := "older"
		if p.Newest {
			age = "newest"
		}
		fmt.Fprintf(out, "AI %s: build %s, schema %s (%s)\n", names(p), printable.Lines(p.Build), printable.Lines(p.Schema), age)
	}
}

// printFailedStarts prints the roles and pools whose last start in a daemon has failed.
func printFailedStarts(out io.Writer, s *daemon.Status) {
	for _, d := range s.Daemons {
		for _, f := range d.FailedStarts {
			what := "AI role " + f.Role
			if slices.Contains(d.Pools, f.Role) {
				what = "AI pool " + f.Role
			}
			fmt.Fprintln(out, printable.Line(what+describeStart(f, strings.TrimSpace(d.Name+" "+d.Bus))))
		}
	}
}

func describeStart(f daemon.FailedStart, where string) string {
	at := f.Last.Local().Format(time.DateTime)
	if f.Pending {
		return fmt.Sprintf(" is still starting on %s since %s, and serves nobody there", where, at)
	}

	next := "restart that daemon"
	if f.Retries {
		next = fmt.Sprint("attempts: ", f.Attempts)
	}
	return fmt.Sprintf(" failed to start on %s at %s (%s): %s", where, at, next, cmp.Or(f.Error, "its log says why"))
}

// printStalling prints the processes that hold up players although they are alive.
func printStalling(out io.Writer, s *daemon.Status) {
	for _, p := range s.Stalling {
		name := p.Name
		if i := slices.IndexFunc(s.Daemons, func(d daemon.DaemonStatus) bool { return d.ID == p.ID }); i >= 0 {
			name = strings.TrimSpace(name + " " + s.Daemons[i].Bus)
		} else {
			name = processName(s, daemon.Process{ID: p.ID, Name: name})
		}
		if name = printable.Lines(name); p.Pauses > 0 {
			fmt.Fprintf(out, "%s stutters: its process has paused %d times, for %.1f s of the last 30 s\n", name, p.Pauses, p.Paused)
		}
		if p.Blocked > 0 {
			fmt.Fprintf(out, "%s is stuck: its game's loop has been blocked for %.0f s, and its log says where\n", name, p.Blocked)
		}
	}
}

// processName returns the name of an AI process, with the end of its id if that is not unique.
func processName(s *daemon.Status, p daemon.Process) string {
	name, id := cmp.Or(p.Name, p.ID.String()), p.ID.String()
	if slices.ContainsFunc(s.Processes, func(o daemon.Process) bool { return o.Name == p.Name && o.ID != p.ID }) {
		name += " (" + id[len(id)-6:] + ")"
	}
	return name
}

// listed returns partitions with commas between them.
func listed(partitions []do.Partition) string {
	return strings.Trim(strings.ReplaceAll(fmt.Sprint(partitions), " ", ", "), "[]")
}
