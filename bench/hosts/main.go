//go:build linux

package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/otpd/otpd/bench/realms"
	"github.com/otpd/otpd/server"
)

// The command starts itself again, and says by these environment variables what for.
const (
	hostsVariable = "BENCH_HOSTS" // one run with so many hosts
	worldVariable = "BENCH_WORLD" // the game's server, with so many maps and cells
)

type options struct {
	hosts               []int
	players             int
	time, reportEvery   time.Duration
	work                string
	apart, stay, faults bool
	restarts            bool
}

func main() {
	var world realms.World
	if _, err := fmt.Sscan(os.Getenv(worldVariable), &world.Maps, &world.Cells); err == nil {
		server.Main(world.Game())
	}

	log.SetFlags(0)
	if err := run(); err != nil {
		log.Fatal("hosts: ", err)
	}
}

func run() error {
	o, err := parseFlags()
	if err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()

	if hosts, err := strconv.Atoi(os.Getenv(hostsVariable)); err == nil {
		return runOnce(ctx, o, hosts)
	}

	if err := os.MkdirAll(o.work, 0o755); err != nil {
		return err
	}
	if o.apart {
		build := exec.CommandContext(ctx, "sh", "bench/build.sh", o.work, "otpd")
		if out, err := build.CombinedOutput(); err != nil {
			return fmt.Errorf("build otpd, in the root of a checkout: %w\n%s", err, out)
		}
	}

	for _, hosts := range o.hosts {
		if o.restarts {
			err = runOnce(ctx, o, hosts)
		} else {
			err = isolate(ctx, hosts)
		}
		if err != nil {
			return fmt.Errorf("%d hosts: %w; the logs are in %s", hosts, err, o.work)
		}
	}
	return nil
}

func parseFlags() (o options, err error) {
	hosts := flag.String("hosts", "2,4,8", "hosts with a map, for each run")
	flag.IntVar(&o.players, "players", 10, "players for each map")
	flag.DurationVar(&o.time, "for", 20*time.Second, "measured time; positions are saved every 10 s")
	flag.BoolVar(&o.stay, "stay", false, "all daemons announce one address, so that no session follows its map")
	flag.StringVar(&o.work, "work", "", "folder for otpd and the logs (default: in the user's cache)")
	flag.BoolVar(&o.apart, "apart", false, "add hosts for the shard's owner, its standby, and an idle bystander")
	flag.BoolVar(&o.faults, "faults", false, "kill and cut off hosts instead of measuring")
	flag.BoolVar(&o.restarts, "restarts", false, "restart the daemons in turn instead of measuring, on loopback")
	flag.DurationVar(&o.reportEvery, "report-every", 100*time.Millisecond, "the daemons' setting report_every")
	flag.Parse()

	for word := range strings.SplitSeq(*hosts, ",") {
		n, err := strconv.Atoi(word)
		if err != nil || n < 2 || n > 40 {
			return o, fmt.Errorf("-hosts: %q is not a number from 2 to 40", word)
		}
		if o.faults && (n < 4 || o.apart || o.stay) {
			return o, errors.New("-faults needs -hosts 4 or more, and does not go with -apart or -stay")
		}
		o.hosts = append(o.hosts, n)
	}

	switch {
	case o.players < 2 || o.players > 100:
		return o, errors.New("-players must be from 2 to 100, which is the limit for one address")
	case o.time < time.Second:
		return o, errors.New("-for must be at least 1s")
	case o.restarts && (o.apart || o.stay || o.faults):
		return o, errors.New("-restarts does not go with -apart, -stay or -faults")
	case os.Geteuid() != 0 && !o.restarts:
		return o, errors.New("only root can make network namespaces")
	case o.work == "":
		cache, err := os.UserCacheDir()
		o.work = filepath.Join(cache, "otpd-hosts")
		return o, err
	}
	o.work, err = filepath.Abs(o.work)
	return o, err
}

// isolate starts this command again in a new network namespace, for one run.
func isolate(ctx context.Context, hosts int) error {
	cmd := exec.CommandContext(ctx, "/proc/self/exe", os.Args[1:]...)
	cmd.Env = append(os.Environ(), fmt.Sprint(hostsVariable, "=", hosts))
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET, Pdeathsig: syscall.SIGTERM}
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	return cmd.Run()
}

func runOnce(ctx context.Context, o options, hosts int) (err error) {
	ctx, cancel := context.WithCancel(ctx)
	c := newCluster(o, hosts)
	defer func() {
		cancel()
		err = errors.Join(err, c.stop())
	}()

	if err := c.start(ctx); err != nil {
		return err
	}
	if o.faults {
		return c.runFaults(ctx)
	}
	if o.restarts {
		return c.runRestarts(ctx)
	}
	return c.measure(ctx)
}
