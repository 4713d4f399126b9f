//go:build linux

package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/sys/subprocess"
)

// host is a machine with one daemon.
type host struct {
	*namespace
	name      string
	args, env []string
	log       *os.File
	process   *subprocess.Process

	public, bus, admin string // addresses
}

// joinSwitches gives the host a namespace of its own.
func (h *host) joinSwitches(number int) (err error) {
	h.public = playerNet.address(number) + ":7198"
	h.bus = busNet.address(number) + ":7199"
	h.admin = "127.0.0.1:7180"
	h.namespace, err = newNamespace(number)
	return err
}

// joinLoopback gives the host an address of its own on this machine's loopback. It fails if that is in use.
func (h *host) joinLoopback(ctx context.Context, number int) error {
	ip := fmt.Sprint("127.77.0.", number)
	h.public = ip + ":17198"
	h.bus = ip + ":17199"
	h.admin = ip + ":17180"

	for _, address := range []string{h.public, h.bus, h.admin} {
		l, err := new(net.ListenConfig).Listen(ctx, "tcp", address)
		if err != nil {
			return err
		}
		_ = l.Close()
	}
	return nil
}

func (h *host) start() error {
	cmd := exec.Command(h.args[0], h.args[1:]...)
	cmd.Env = h.env
	cmd.Stdout, cmd.Stderr = h.log, h.log
	cmd.SysProcAttr = subprocess.OwnGroup(syscall.SIGKILL)

	return h.do(func() (err error) {
		h.process, err = subprocess.Start(cmd)
		return err
	})
}

func (h *host) kill() { _ = h.process.Wait(0) }

// get asks the daemon's admin port, on the host's own loopback.
func (h *host) get(ctx context.Context, path string) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+h.admin+path, nil)
	if err != nil {
		return nil, err
	}
	web := http.Client{Transport: &http.Transport{DialContext: h.dial, DisableKeepAlives: true}, Timeout: time.Minute}
	answer, err := web.Do(request)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", h.name, err)
	}
	defer answer.Body.Close()

	if answer.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s: %s: %s", h.name, path, answer.Status)
	}
	return io.ReadAll(answer.Body)
}

func (h *host) status(ctx context.Context) (s daemon.Status, err error) {
	text, err := h.get(ctx, "/status")
	if err != nil {
		return s, err
	}
	err = json.Unmarshal(text, &s)
	return s, err
}

// metrics returns the sum of each metric over its labels.
func (h *host) metrics(ctx context.Context) (map[string]float64, error) {
	text, err := h.get(ctx, "/metrics")
	sums := map[string]float64{}
	for line := range strings.SplitSeq(string(text), "\n") {
		value, err := strconv.ParseFloat(line[strings.LastIndexByte(line, ' ')+1:], 64)
		if end := strings.IndexAny(line, "{ "); err == nil && end > 0 {
			sums[line[:end]] += value
		}
	}
	return sums, err
}

// cpuSeconds reads the daemon's CPU clock, as clock_getcpuclockid names it.
func (h *host) cpuSeconds() (float64, error) {
	var used unix.Timespec
	err := unix.ClockGettime(int32(^h.process.Cmd.Process.Pid<<3|2), &used)
	return float64(used.Nano()) / 1e9, err
}
