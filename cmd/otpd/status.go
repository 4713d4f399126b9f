package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/otpd/otpd/cmd/otpd/internal/operate"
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

func (r *remoteDaemon) with(run func(context.Context, *operate.Client) error) error {
	return (&operate.Flags{URL: r.URL, Operator: r.Operator, Pin: r.Pin}).With(run)
}

// read asks the daemon that the flags name. On its own machine that needs no login, and so no database.
func (c *statusCmd) read() (s daemon.Status, err error) {
	if c.URL != "" {
		err = c.with(func(ctx context.Context, d *operate.Client) error { return d.Get(ctx, "/status", nil, &s) })
		return s, err
	}

	r, err := c.find()
	if err != nil {
		return s, err
	}
	_, err = r.request(untilSignal(), http.MethodGet, "/status", &s)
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
	return printStatus(os.Stdout, &s)
}

// printStatus prints a line for each daemon, what is wrong with them, the database and the AI processes.
func printStatus(out io.Writer, s *daemon.Status) error {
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
	if len(s.Processes) > 0 || (s.Processes != nil && len(s.AIRoles)+len(s.Pools) == 0) { // nil: an older daemon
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

// whichDaemon are the flags of commands that talk to a daemon on this machine.
type whichDaemon struct {
	ConfigFile string `name:"config" short:"c" placeholder:"FILE" help:"The daemon's YAML file, as for run; only data is read."`
	Data       string `default:"otpd-data" env:"OTPD_DATA" path:"" help:"The daemon's data directory."`
}

func (w *whichDaemon) find() (*running, error) {
	if os.Getenv("OTPD_URL") != "" {
		operate.Notef("this command ignores OTPD_URL, and asks the daemon that uses %s", w.Data)
	}
	return findDaemon(w.Data)
}

// running is the daemon that uses a data directory.
type running struct{ data, admin, key string }

func findDaemon(data string) (*running, error) {
	admin, key, err := operate.FindAdmin(data)
	if err != nil {
		return nil, err
	}
	return &running{data, admin, key}, nil
}

// request sends a request to the admin port, and reads the answer into into. It returns false if there is none.
func (r *running) request(ctx context.Context, method, path string, into any) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, adminTime)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, method, "http://"+r.admin+path, nil)
	if err != nil {
		return false, err
	}
	req.Header.Set("Authorization", "Bearer "+r.key)
	resp, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(req) // without a proxy
	if err != nil {
		return false, err
	}
	defer func() { _ = resp.Body.Close() }()
	switch resp.StatusCode {
	case http.StatusOK:
		if text, ok := into.(io.Writer); ok {
			_, err := io.Copy(text, resp.Body)
			return true, err
		}
		return true, json.NewDecoder(resp.Body).Decode(into)
	case http.StatusNoContent:
		return false, nil
	}
	why, _ := io.ReadAll(resp.Body)
	return false, errors.New(cmp.Or(strings.TrimSpace(string(why)), resp.Status))
}

// adminTime limits the time for an answer of the admin port, for which a partition may have to move.
const adminTime = 15 * time.Second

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
	ctx := untilSignal()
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

// endTime limits how long the daemon may take to end after the last player has left.
const endTime = 30 * time.Second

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
		case time.Since(heard) > endTime:
			return fmt.Errorf("the daemon did not shut down cleanly: %w", err)
		}
	}
}

// partitionsCmd is `otpd partitions`.
type partitionsCmd struct {
	List partitionsListCmd `cmd:"" default:"withargs" help:"Show which daemon has which partition."`
	Move partitionsMoveCmd `cmd:"" help:"Move the shard of a partition to another daemon, where it stays until a daemon joins or leaves."`
}

type partitionsListCmd struct{ whichDaemon }

// Run prints a line for each state server.
func (c *partitionsListCmd) Run() error {
	r, err := c.find()
	if err != nil {
		return err
	}
	var s daemon.Status
	if _, err := r.request(untilSignal(), http.MethodGet, "/status", &s); err != nil {
		return err
	}
	type line struct {
		first do.Partition
		text  string
	}
	var lines []line
	for _, d := range s.Daemons {
		for _, h := range d.Hosts {
			objects := "-"
			if d.State != daemon.StateSilent {
				objects = strconv.FormatUint(h.Objects, 10)
			}
			lines = append(lines, line{h.Partitions[0], fmt.Sprintf("%s\t%s\t%s\t%s", listed(h.Partitions), objects, d.Name, cmp.Or(d.Bus, "-"))})
		}
	}
	for _, p := range s.Vacant {
		lines = append(lines, line{p, fmt.Sprintf("%d\t-\tnobody\t-", p)})
	}
	slices.SortFunc(lines, func(a, b line) int { return cmp.Compare(a.first, b.first) })
	t := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, "PARTITION\tOBJECTS\tDAEMON\tBUS")
	for _, l := range lines {
		fmt.Fprintln(t, l.text)
	}
	return t.Flush()
}

type partitionsMoveCmd struct {
	Partition uint16 `arg:"" help:"Its number."`
	Daemon    string `arg:"" help:"The name or bus address of a daemon, as otpd status shows it."`
	whichDaemon
}

// Run moves a partition.
func (c *partitionsMoveCmd) Run() error {
	r, err := c.find()
	if err != nil {
		return err
	}
	ask := url.Values{"partition": {strconv.Itoa(int(c.Partition))}, "to": {c.Daemon}}
	var moved daemon.Moved
	if _, err := r.request(untilSignal(), http.MethodPut, "/partitions?"+ask.Encode(), &moved); err != nil {
		return err
	}
	if moved.From == "" {
		fmt.Printf("partition %d is on %s already\n", c.Partition, moved.To)
		return nil
	}
	fmt.Printf("partition %d has moved from %s to %s\n", c.Partition, moved.From, moved.To)
	if len(moved.Partitions) > 1 {
		fmt.Printf("it has moved with all of shard %d: partitions %s\n", moved.Shard, listed(moved.Partitions))
	}
	return nil
}
