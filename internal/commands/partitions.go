package commands

import (
	"cmp"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strconv"
	"text/tabwriter"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/daemon"
)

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
	if _, err := r.request(daemon.UntilSignal(), http.MethodGet, "/status", &s); err != nil {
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
			row := fmt.Sprintf("%s\t%s\t%s\t%s", listed(h.Partitions), objects, d.Name, cmp.Or(d.Bus, "-"))
			lines = append(lines, line{h.Partitions[0], row})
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
	if _, err := r.request(daemon.UntilSignal(), http.MethodPut, "/partitions?"+ask.Encode(), &moved); err != nil {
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
