// Package worldfile keeps what the state servers of a daemon have in memory, so that the next daemon can go on with it.
//
// A file has the form
//
//	"otpd world 1\n", epoch of the partitions, its CRC-32C
//	length, CRC-32C, header: JSON
//	length, CRC-32C, wire.Replica
//	...
//	0, 0: the daemon has ended in order
//
// where numbers have 4 bytes, big endian. A Replica with More counts only together with the next one.
package worldfile

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/sys/disk"
	"github.com/otpd/otpd/wire"
)

const (
	magic      = "otpd world 1\n"
	prefixSize = len(magic) + 8
	frameSize  = 8 // before each record
	chunk      = 1000
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Errors of Read.
var (
	// ErrFormat says that a file is none of this format: of another release, say.
	ErrFormat = errors.New("it is not a world file that this release can read")
	// ErrDamaged says that a checksum is wrong, or that the end is missing.
	ErrDamaged = errors.New("it is damaged")
	// ErrLevel says that a file was written at a higher level. Nothing is wrong with it.
	ErrLevel = errors.New("it was saved at a higher level")
)

// Header says what world a file has.
type Header struct {
	Cluster do.ID  // of the database
	Schema  string // by which its classes are numbered
	Always  bool   // the daemon adds what changes, and may be killed
	Boot    string // names the time since the machine was started: see BootID

	Level wire.Level `json:",omitempty"` // at which it is written; 0: by a release without levels
}

// checkLevel returns ErrLevel if the file is above a level.
func (h *Header) checkLevel(level wire.Level) error {
	if h.Level > level {
		return fmt.Errorf("%w (%d) than this world's (%d)", ErrLevel, h.Level, level)
	}
	return nil
}

// CheckLevel reads the beginning of a file, and returns ErrLevel if that is above a level. Read finds any
// other fault.
func CheckLevel(r io.Reader, level wire.Level) error {
	head := make([]byte, prefixSize+frameSize)
	if _, err := io.ReadFull(r, head); err != nil {
		return nil //nolint:nilerr // Read finds the damage
	}

	size := binary.BigEndian.Uint32(head[prefixSize:])
	text, _ := io.ReadAll(io.LimitReader(r, int64(size))) // after an error, the checksum is wrong
	c, _, err := decodeHeader(append(head, text...))
	if err != nil {
		return nil //nolint:nilerr // the same
	}
	return c.checkLevel(level)
}

// File is a file that is being written. Its methods may be called by several goroutines.
type File struct {
	f      *os.File
	header Header
	size   atomic.Int64

	mu  sync.Mutex
	buf []byte
	err error // of the write that has cut a record off, so that no other may follow
}

// keptBuffer is the size up to which Add keeps its buffer for the next call.
const keptBuffer = 1 << 20

// Create begins a file. It replaces another one when it is complete: see Replace. An empty file at the path keeps the
// room that was reserved for it.
func Create(path string, epoch uint32, h Header) (*File, error) {
	flags := os.O_WRONLY | os.O_CREATE | os.O_APPEND
	if info, err := os.Stat(path); err == nil && info.Size() > 0 {
		flags |= os.O_TRUNC
	}
	f, err := os.OpenFile(path, flags, 0o600)
	if err != nil {
		return nil, err
	}

	w := &File{f: f, header: h}
	text, err := json.Marshal(h)
	if err == nil {
		err = w.write(appendRecord(prefix(epoch), text))
	}
	if err != nil {
		return nil, errors.Join(err, w.Remove())
	}
	return w, nil
}

// Header returns the header that the file was created with.
func (w *File) Header() Header { return w.header }

// Size returns how many bytes have been written.
func (w *File) Size() int64 { return w.size.Load() }

func (w *File) write(b []byte) error {
	if w.err != nil {
		return w.err
	}

	n, err := w.f.Write(b)
	w.size.Add(int64(n))
	w.err = err
	return err
}

func prefix(epoch uint32) []byte {
	b := binary.BigEndian.AppendUint32([]byte(magic), epoch)
	return binary.BigEndian.AppendUint32(b, crc32.Checksum(b[len(magic):], castagnoli))
}

func appendRecord(dst, record []byte) []byte {
	dst = binary.BigEndian.AppendUint32(dst, uint32(len(record)))
	dst = binary.BigEndian.AppendUint32(dst, crc32.Checksum(record, castagnoli))
	return append(dst, record...)
}

// Add appends images with one system call, so that they are kept when the process is killed afterwards. A reader gets
// all of them or none. After an error, nothing more is added.
func (w *File) Add(r *wire.Replica) error {
	w.mu.Lock()
	defer w.mu.Unlock()

	b := appendReplica(w.buf[:0], r, w.header.Always)
	if cap(b) <= keptBuffer {
		w.buf = b
	}
	return w.write(b)
}

// Encode returns the bytes of a file that has one Replica, only the level in its header, and has ended in order.
func Encode(r *wire.Replica, level wire.Level) []byte {
	header := fmt.Appendf(nil, `{"Level":%d}`, level)
	return append(appendReplica(appendRecord(prefix(r.Epoch), header), r, false), make([]byte, frameSize)...)
}

// appendReplica appends one record for each chunk of the images. With linked, all but the last one have More.
func appendReplica(b []byte, r *wire.Replica, linked bool) []byte {
	for rest := *r; ; {
		part := rest
		n := min(len(rest.Images), chunk)
		part.Images, rest.Images = rest.Images[:n], rest.Images[n:]
		part.More = linked && len(rest.Images) > 0
		b = appendMessage(b, &part)
		if rest.Gone = nil; len(rest.Images) == 0 {
			return b
		}
	}
}

func appendMessage(dst []byte, r *wire.Replica) []byte {
	at := len(dst)
	dst = wire.AppendMessage(append(dst, make([]byte, frameSize)...), &wire.Message{To: []do.Channel{do.Control(do.RoleStateServer)}, Body: r})
	binary.BigEndian.PutUint32(dst[at:], uint32(len(dst)-at-frameSize))
	binary.BigEndian.PutUint32(dst[at+4:], crc32.Checksum(dst[at+frameSize:], castagnoli))
	return dst
}

// Replace gives the file the name of an older one, which no power cut brings back. It can still be added to.
func (w *File) Replace(path string) error {
	if err := os.Rename(w.f.Name(), path); err != nil {
		return err
	}
	disk.SyncDir(filepath.Dir(path))
	return nil
}

// Seal ends a file in order, so that it survives a power cut, and releases the room that it has not used.
func (w *File) Seal() error {
	w.mu.Lock()
	defer w.mu.Unlock()

	err := w.write(make([]byte, frameSize))
	if err == nil {
		_ = w.f.Truncate(w.Size()) // it is just as whole with the room
		err = w.f.Sync()
	}
	return errors.Join(err, w.f.Close())
}

// End is Seal for a file that has replaced none. After an error there is no file.
func (w *File) End() error {
	if err := w.Seal(); err != nil {
		return errors.Join(err, os.Remove(w.f.Name()))
	}
	return nil
}

// Close closes a file that stays as it is.
func (w *File) Close() error { return w.f.Close() }

// Remove gives up a file that has replaced none.
func (w *File) Remove() error { return errors.Join(w.f.Close(), os.Remove(w.f.Name())) }

// Content is what a file has.
type Content struct {
	Header
	Epoch    uint32
	Ended    bool // in order
	Replicas []*wire.Replica
}

// Read reads a file. Of a daemon that was killed, the last record may be cut off: nobody has heard of what it says.
func Read(path string) (*Content, error) {
	b, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	return Decode(b)
}

// decodeHeader decodes what comes before the replicas. It has the same form at every level.
func decodeHeader(b []byte) (c *Content, rest []byte, err error) {
	if len(b) < prefixSize || !bytes.HasPrefix(b, []byte(magic)) {
		return nil, nil, ErrFormat
	}
	c = &Content{Epoch: binary.BigEndian.Uint32(b[len(magic):])}
	if !bytes.Equal(b[:prefixSize], prefix(c.Epoch)) {
		return nil, nil, ErrDamaged
	}
	text, rest, err := next(b[prefixSize:])
	if err != nil || text == nil {
		return nil, nil, ErrDamaged
	}
	if err := json.Unmarshal(text, &c.Header); err != nil {
		return nil, nil, fmt.Errorf("%w: %w", ErrFormat, err)
	}
	return c, rest, nil
}

// Decode is Read for the bytes of a file.
func Decode(b []byte) (*Content, error) {
	c, b, err := decodeHeader(b)
	if err != nil {
		return nil, err
	}
	if err := c.checkLevel(wire.NewestLevel); err != nil {
		return nil, err
	}

	for {
		record, rest, err := next(b)
		switch {
		case c.Always && (errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, io.EOF)):
			for len(c.Replicas) > 0 && c.Replicas[len(c.Replicas)-1].More {
				c.Replicas = c.Replicas[:len(c.Replicas)-1]
			}
			return c, nil
		case err != nil:
			return nil, ErrDamaged
		case record == nil:
			if c.Ended = true; len(rest) > 0 {
				return nil, ErrDamaged
			}
			return c, nil
		}
		m, err := wire.DecodeMessage(record)
		r, ok := m.Body.(*wire.Replica)
		if err != nil || !ok {
			return nil, fmt.Errorf("%w: %w", ErrFormat, err)
		}
		c.Replicas, b = append(c.Replicas, r), rest
	}
}

// next returns the next record; nil: the end mark.
func next(b []byte) (record, rest []byte, err error) {
	if len(b) == 0 {
		return nil, nil, io.EOF
	}
	if len(b) < frameSize {
		return nil, nil, io.ErrUnexpectedEOF
	}
	n, sum := int(binary.BigEndian.Uint32(b)), binary.BigEndian.Uint32(b[4:])
	b = b[frameSize:]
	switch {
	case n == 0 && sum == 0:
		return nil, b, nil
	case n > len(b):
		return nil, nil, io.ErrUnexpectedEOF
	case crc32.Checksum(b[:n], castagnoli) != sum:
		return nil, nil, ErrDamaged
	}
	return b[:n:n], b[n:], nil
}

// Restamp gives a file another epoch: that of a daemon that could not start, and has changed nothing.
func Restamp(path string, epoch uint32) error {
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(prefix(epoch), 0)
	return errors.Join(err, f.Close())
}
