package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"text/tabwriter"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/daemon"
)

// statusCmd is `otpd status`.
type statusCmd struct {
	whichDaemon
	JSON bool `help:"Print one JSON object."`
}

// Run prints how all daemons are, as one of them sees them.
func (c *statusCmd) Run() error {
	r, err := c.find()
	if err != nil {
		return err
	}
	var s daemon.Status
	if _, err := r.request(untilSignal(), http.MethodGet, "/status", &s); err != nil {
		return err
	}
	if c.JSON {
		out := json.NewEncoder(os.Stdout)
		out.SetIndent("", "  ")
		return out.Encode(s)
	}
	return printStatus(os.Stdout, &s)
}

// printStatus prints a line for each daemon, what is wrong with them, and which AI processes there are.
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
		if d.Reason != "" {
			fmt.Fprintf(out, "%s is %s: %s\n", strings.TrimSpace(d.Name+" "+d.Bus), d.State, d.Reason)
		}
	}
	if s.Processes != nil { // else the daemon is older than this program
		names := make([]string, len(s.Processes))
		for i, p := range s.Processes {
			names[i] = cmp.Or(p.Name, p.ID.String())
		}
		fmt.Fprintf(out, "AI processes: %s\n", cmp.Or(strings.Join(names, ", "), "none has joined"))
	}
	if len(s.Vacant) > 0 {
		fmt.Fprintf(out, "no daemon hosts these partitions right now: %s\n", listed(s.Vacant))
	}
	return nil
}

// listed returns partitions with commas between them.
func listed(partitions []do.Partition) string {
	return strings.Trim(strings.ReplaceAll(fmt.Sprint(partitions), " ", ", "), "[]")
}
