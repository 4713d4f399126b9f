package daemon

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/otpd/otpd/wire"
)

// recordings are the files of --record: one for each core, NAME.otprec, with its inputs in order. In a cluster a role
// or a partition can leave and come back. Its later cores are NAME.2.otprec, NAME.3.otprec and so on.
type recordings struct {
	dir string // empty: nothing is recorded

	mu sync.Mutex
	// Guarded by mu.
	files []*recording
	cores map[string]int // how many have had each name
}

// recording is the file of one core. The core's goroutine owns the recorder.
type recording struct {
	recorder *wire.Recorder
	buffer   *bufio.Writer
	file     *os.File
	err      error // of an input; reported at the end
}

// RecordingSuffix ends the name of a recording.
const RecordingSuffix = ".otprec"

// RecordedCore returns the name of the core whose recording is at path, and how many of that name its daemon had started by then.
func RecordedCore(path string) (name string, number int) {
	name = strings.TrimSuffix(filepath.Base(path), RecordingSuffix)
	if n, err := strconv.Atoi(strings.TrimPrefix(filepath.Ext(name), ".")); err == nil {
		return strings.TrimSuffix(name, filepath.Ext(name)), n
	}
	return name, 1
}

// path returns the file for the next core with a name. Called under mu.
func (r *recordings) path(name string) string {
	if n := r.cores[name] + 1; n > 1 {
		name += "." + strconv.Itoa(n)
	}
	return filepath.Join(r.dir, name+RecordingSuffix)
}

// open starts the recording of a core. Without a directory it returns nil, which records nothing.
func (r *recordings) open(name, kind, config string) (*recording, error) {
	if r.dir == "" {
		return nil, nil
	}
	if err := os.MkdirAll(r.dir, 0o700); err != nil {
		return nil, fmt.Errorf("record: %w", err)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	// Readable by the owner only: the inputs contain stored values, including hashes of passwords.
	f, err := os.OpenFile(r.path(name), os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return nil, fmt.Errorf("record: %w", err)
	}
	b := bufio.NewWriterSize(f, 1<<20)
	rec, err := wire.NewRecorder(b, wire.RecordingHeader{Kind: kind, Config: config, Start: time.Now().UnixNano()})
	if err != nil {
		return nil, errors.Join(fmt.Errorf("record: %w", err), f.Close())
	}
	one := &recording{recorder: rec, buffer: b, file: f}
	if r.cores == nil {
		r.cores = map[string]int{}
	}
	r.files = append(r.files, one)
	r.cores[name]++
	return one, nil
}

// input returns the function that records one input, nil if nothing is recorded.
func (r *recording) input() func(wire.Message) {
	if r == nil {
		return nil
	}
	return func(m wire.Message) {
		if r.err == nil {
			r.err = r.recorder.Record(&m)
		}
	}
}

// inputErr is input with errors.
func (r *recording) inputErr() func(wire.Message) error {
	if r == nil {
		return nil
	}
	return func(m wire.Message) error { return r.recorder.Record(&m) }
}

// writer returns the recorder, nil if nothing is recorded.
func (r *recording) writer() *wire.Recorder {
	if r == nil {
		return nil
	}
	return r.recorder
}

// close ends all recordings, after their cores have ended.
func (r *recordings) close() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	var errs []error
	for _, one := range r.files {
		errs = append(errs, one.err, one.recorder.Flush(), one.buffer.Flush(), one.file.Close())
	}
	r.files = nil
	if err := errors.Join(errs...); err != nil {
		return fmt.Errorf("record: %w", err)
	}
	return nil
}
