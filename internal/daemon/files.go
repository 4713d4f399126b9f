package daemon

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/otpd/otpd/internal/sys/disk"
	"github.com/otpd/otpd/internal/transport"
)

// Files in the data directory while the daemon runs, for programs of the same user. Only the owner can read them. ReadyFile is
// written last. In a cluster JoinFile stays, because it also leads to the other daemons.
const (
	JoinFile     = "join.url"    // the join URL for AI processes
	PinFile      = "client.pin"  // SHA-256 of the client link's certificate, in hex
	AdminFile    = "admin.addr"  // host:port of the admin port
	AdminKeyFile = "admin.key"   // the credential for its commands and private routes
	ReadyFile    = "client.addr" // host:port for clients, one line for each agent
)

// DatabaseFile is the SQLite database in the data directory.
const DatabaseFile = "otpd.db"

// resetFile has the key by which the next daemon tells the clients of a killed one that it is gone. It is never removed.
const resetFile = "reset.key"

// resetKey returns the key in the data directory, which is created if necessary.
func resetKey(data string) ([]byte, error) {
	path := filepath.Join(data, resetFile)
	key, err := os.ReadFile(path)
	if err == nil && len(key) == transport.ResetKeyLen {
		return key, nil
	}
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, fmt.Errorf("data directory: %w", err)
	}
	key = make([]byte, transport.ResetKeyLen)
	_, _ = rand.Read(key) // never fails
	if err := os.WriteFile(path, key, 0o600); err != nil {
		return nil, fmt.Errorf("data directory: %w", err)
	}
	return key, nil
}

// lastingFiles returns the files and folders of the data directory that the next daemon has to open.
func lastingFiles() []string {
	database := []string{DatabaseFile, DatabaseFile + "-wal", DatabaseFile + "-shm"}
	others := []string{clockFile, runningFile, gameStoppedFile, backupFolder}
	return slices.Concat(database, MemoryFiles(), backedUp, others)
}

// ErrLocked says that a directory is locked by another process.
var ErrLocked = disk.ErrLocked

// Lock locks a directory as a daemon locks its data directory, until unlock or the end of the process.
func Lock(dir string) (unlock func() error, err error) { return disk.Lock(dir) }

// Prepare creates the data directory, removes the files of a killed daemon, and calls more if that is given. No other daemon can
// use the directory meanwhile. If one is using it, Prepare does nothing and returns an error.
func Prepare(data string, more func() error) (err error) {
	if err := os.MkdirAll(data, 0o700); err != nil {
		return fmt.Errorf("data directory: %w", err)
	}
	unlock, err := Lock(data)
	if err != nil {
		return fmt.Errorf("data directory: %w", err)
	}
	defer func() { err = errors.Join(err, unlock()) }()
	if err := clearFiles(data, JoinFile); err != nil || more == nil {
		return err
	}
	return more()
}

// clearFiles removes the files of a killed daemon, so that nobody takes them for those of this one.
func clearFiles(data string, more ...string) error {
	_ = os.Remove(filepath.Join(data, clockFile+".new")) // nobody reads it

	for _, name := range append([]string{ReadyFile, PinFile, AdminFile, AdminKeyFile}, more...) {
		for _, path := range []string{name, name + ".new"} {
			if err := os.Remove(filepath.Join(data, path)); err != nil && !errors.Is(err, os.ErrNotExist) {
				return fmt.Errorf("data directory: %w", err)
			}
		}
	}
	return nil
}

// writeFiles writes the join URL and the certificate's pin for programs of the same user.
func (d *Daemon) writeFiles() error {
	type file struct{ name, text string }
	files := []file{{PinFile, d.pinText()}}
	if d.cluster != nil {
		if err := d.listDaemons(); err != nil {
			return err
		}
	} else if d.node != nil {
		files = append(files, file{JoinFile, d.node.URL()})
	}
	if d.admin != nil {
		files = append(files, file{AdminKeyFile, d.adminKey}, file{AdminFile, d.AdminAddr()})
	}
	var addrs strings.Builder
	for _, a := range d.Addrs() {
		fmt.Fprintln(&addrs, a)
	}
	for _, f := range append(files, file{ReadyFile, strings.TrimSpace(addrs.String())}) {
		path := filepath.Join(d.cfg.Data, f.name)
		d.written = append(d.written, path, path+".new")
		if err := d.writeFile(f.name, f.text); err != nil {
			return err
		}
	}
	return nil
}

// listDaemons has JoinFile name all living daemons, this one first. It leaves a file alone that has them and more, so that a rolling
// restart does not change it, and the daemon that is away stays listed.
func (d *Daemon) listDaemons() error {
	all := strings.Split(d.node.Elsewhere(d.node.URL()), ",")
	text, _ := os.ReadFile(filepath.Join(d.cfg.Data, JoinFile)) // one that cannot be read is replaced
	listed := strings.Split(strings.TrimSpace(string(text)), ",")
	if listed[0] == all[0] && !slices.ContainsFunc(all, func(u string) bool { return !slices.Contains(listed, u) }) {
		return nil
	}
	return d.writeFile(JoinFile, strings.Join(all, ","))
}

// followDaemons keeps JoinFile up to date.
func (d *Daemon) followDaemons(ctx context.Context) error {
	look := time.Tick(beatEvery)
	for failed := false; ; {
		select {
		case <-ctx.Done():
			return nil
		case <-look:
		}
		err := d.listDaemons()
		if err != nil && !failed {
			d.log.Warn("join.url does not list all daemons", "err", err)
		}
		failed = err != nil
	}
}

func (d *Daemon) pinText() string {
	pin := d.Pin()
	return hex.EncodeToString(pin[:])
}

// writeFile replaces a file of the data directory atomically.
func (d *Daemon) writeFile(name, text string) error {
	path := filepath.Join(d.cfg.Data, name)
	if err := os.WriteFile(path+".new", []byte(text+"\n"), 0o600); err != nil {
		return fmt.Errorf("data directory: %w", err)
	}
	if err := os.Rename(path+".new", path); err != nil {
		return fmt.Errorf("data directory: %w", err)
	}
	return nil
}
