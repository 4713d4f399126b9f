//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// network is a switch to which each host has a link. There are three, so that their bytes can be told apart.
type network int

const (
	busNet network = iota
	playerNet
	databaseNet
	networks
)

// switchNumber is the number that this process has in each network. Hosts count from 1.
const switchNumber = 254

func (n network) String() string { return [...]string{"bus", "players", "db"}[n] }

func (n network) address(number int) string { return fmt.Sprintf("10.77.%d.%d", n, number) }

// ip runs commands of iproute2 in the namespace of the calling thread.
func ip(format string, args ...any) error {
	cmd := exec.Command("ip", "-batch", "-")
	cmd.Stdin = strings.NewReader(fmt.Sprintf(format, args...))
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("ip: %w: %s", err, out)
	}
	return nil
}

// makeSwitches refuses to work in a namespace that is in use, such as the machine's own.
func makeSwitches() error {
	links, err := net.Interfaces()
	if err != nil {
		return err
	}
	if slices.ContainsFunc(links, func(l net.Interface) bool { return l.Flags&net.FlagUp != 0 }) {
		return errors.New("this network namespace is in use: unset " + hostsVariable)
	}

	for n := range networks {
		if err := ip("link add %s up type bridge\naddr add %s/24 dev %[1]s", n, n.address(switchNumber)); err != nil {
			return err
		}
		// Without an address of its own, a bridge takes that of a port, and changes it when that is unplugged.
		if err := ip("link set %s address 02:00:00:00:00:0%d", n, n+1); err != nil {
			return err
		}
	}
	return ip("link set lo up")
}

// namespace is the network of one host. A thread stays in it until this process ends. A host on this machine's own
// loopback has a nil namespace, which can only do and dial.
type namespace struct {
	number int
	thread int
	work   chan func()
}

func newNamespace(number int) (*namespace, error) {
	ns := &namespace{number: number, work: make(chan func())}
	go func() {
		runtime.LockOSThread()
		for f := range ns.work {
			f()
		}
	}()

	err := ns.do(func() error {
		ns.thread = unix.Gettid()
		return unix.Unshare(unix.CLONE_NEWNET)
	})
	if err != nil {
		return nil, fmt.Errorf("make a network namespace: %w", err)
	}

	for n := range networks {
		if err := ip("link add %s%d up type veth peer name %[1]s netns %[3]d", n, number, ns.thread); err != nil {
			return nil, err
		}
		err := ns.do(func() error {
			return ip("link set lo up\nlink set %s up\naddr add %s/24 dev %[1]s", n, n.address(number))
		})
		if err != nil {
			return nil, err
		}
	}
	return ns, ns.plug()
}

// do calls f inside the namespace. The sockets and processes that f makes stay there.
func (ns *namespace) do(f func() error) error {
	if ns == nil {
		return f()
	}

	done := make(chan error)
	ns.work <- func() { done <- f() }
	return <-done
}

func (ns *namespace) dial(ctx context.Context, protocol, address string) (conn net.Conn, err error) {
	err = ns.do(func() (err error) {
		conn, err = new(net.Dialer).DialContext(ctx, protocol, address)
		return err
	})
	return conn, err
}

func (ns *namespace) plug() error { return ns.eachLink("link set %s%d master %[1]s") }

// unplug takes the host off all switches. Its links stay up, so it only falls silent.
func (ns *namespace) unplug() error { return ns.eachLink("link set %s%d nomaster") }

func (ns *namespace) eachLink(command string) error {
	for n := range networks {
		if err := ip(command, n, ns.number); err != nil {
			return err
		}
	}
	return nil
}

// traffic is a number of bytes, as a host sees them.
type traffic struct{ in, out float64 }

func (t traffic) sum() float64 { return t.in + t.out }

func (ns *namespace) traffic() (all [networks]traffic, err error) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/self/task/%d/net/dev", ns.thread))
	if err != nil {
		return all, err
	}

	for n := range networks {
		var skip float64
		_, line, _ := strings.Cut(string(text), n.String()+":")
		_, err := fmt.Sscan(line, &all[n].in, &skip, &skip, &skip, &skip, &skip, &skip, &skip, &all[n].out)
		if err != nil {
			return all, fmt.Errorf("read the counters of link %s: %w", n, err)
		}
	}
	return all, nil
}
