//go:build linux

package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime"
	"time"

	"golang.org/x/sys/unix"
)

const port = ":7198"

func main() {
	duration := flag.Duration("for", 2*time.Minute, "how long to measure")
	flag.Parse()
	if flag.NArg() < 2 || *duration < time.Second {
		fmt.Fprintln(os.Stderr, "usage: loss [-for DURATION of at least 1s] ARENA PLAYERS...")
		os.Exit(2)
	}

	if err := run(*duration, flag.Arg(0), flag.Args()[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "loss:", err)
		os.Exit(1)
	}
}

func run(duration time.Duration, arena string, players []string) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	ctx, cancel := context.WithTimeout(ctx, duration+2*time.Minute)
	defer cancel()

	runtime.LockOSThread() // the devices and processes that this thread makes are in its namespace
	if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
		return fmt.Errorf("make a network namespace, which needs root: %w", err)
	}
	path, err := startPath(ctx)
	if err != nil {
		return err
	}

	data, err := os.MkdirTemp("", "otpd-loss")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(data) }()
	if err := command(ctx, arena, "migrate", "up", "--data", data).Run(); err != nil {
		return fmt.Errorf("create the database: %w", err)
	}

	server := command(ctx, arena, "--data", data, "--listen", ownAddress+port, "--plain-from", subnet+"0/24")
	if err := server.Start(); err != nil {
		return err
	}
	defer func() {
		cancel()
		_ = server.Wait() // it was killed
	}()
	pin, err := awaitPin(ctx, data)
	if err != nil {
		return err
	}

	players = append(players, pin, fmt.Sprint(duration.Seconds()))
	for _, percent := range losses() {
		players = append(players, fmt.Sprintf("%d %%=ws://%s%s", percent, addressWithLoss(percent), port))
	}
	play := command(ctx, players...)
	play.Stdout = os.Stdout
	if err := play.Run(); err != nil {
		return fmt.Errorf("play: %w", err)
	}

	path.report()
	return nil
}

// command returns a process that ends with this one.
func command(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Env = append(os.Environ(), "http_proxy=", "https_proxy=", "HTTP_PROXY=", "HTTPS_PROXY=") // none is in reach
	cmd.Stderr = os.Stderr
	cmd.SysProcAttr = &unix.SysProcAttr{Pdeathsig: unix.SIGKILL}
	return cmd
}

// awaitPin waits until the server with this data folder listens, and returns its pin.
func awaitPin(ctx context.Context, data string) (string, error) {
	for ; ctx.Err() == nil; time.Sleep(100 * time.Millisecond) {
		if _, err := os.Stat(filepath.Join(data, "join.url")); err == nil {
			pin, err := os.ReadFile(filepath.Join(data, "client.pin"))
			return string(pin), err
		}
	}
	return "", errors.New("the arena has not started")
}
