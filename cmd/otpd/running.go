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
)

// whichDaemon are the flags of commands that talk to a daemon on this machine.
type whichDaemon struct {
	ConfigFile string `name:"config" short:"c" placeholder:"FILE" help:"The daemon's YAML file, as for run; only data is read."`
	Data       string `default:"otpd-data" env:"OTPD_DATA" path:"" help:"The daemon's data directory."`
}

func (w *whichDaemon) find() (*running, error) { return findDaemon(w.Data) }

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
}

// Run makes the daemon drain, and waits until it has ended.
func (c *drainCmd) Run() error {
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
			fmt.Printf("players left: %d, until %s\n", said, s.Until.Local().Format(time.TimeOnly))
		}
		select {
		case <-look:
		case <-ctx.Done():
			return errors.New("the daemon is still draining: otpd drain --cancel lets players in again")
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
