package wire

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
)

// A recording has everything that one pure core was given, in order, so that the same steps can be repeated. The file has the
// form
//
//	"otpd recording\n"
//	length, header: a msgpack array [format, kind, config, unix nanoseconds of the start]
//	length, message: as AppendMessage has it, but recipients may be none
//	...
//
// where a length has 4 bytes, big endian, and is the number of bytes up to the next length.
const (
	recordingMagic = "otpd recording\n"
	// recordingFormat is raised after each release, because the cores of the next one behave differently. A test in
	// internal/test/compat fails until it is.
	recordingFormat = 7
	// maxRecorded is the most bytes of one message in a recording.
	maxRecorded = 64 << 20
)

// ErrTruncated says that a recording ends within a message, for example because its process was killed. All messages before are
// complete.
var ErrTruncated = errors.New("recording is cut off")

// ErrOutdated says that a recording of an older release has a message that this release does not have, or not in that form.
// Reading can continue with the next message.
var ErrOutdated = errors.New("not a message of this release")

// RecordingHeader describes a recording.
type RecordingHeader struct {
	Format uint32 // of the file; set to the newest when writing
	Kind   string // the core: stateserver, clientagent, ...
	Config string // its configuration, as text that its package parses
	Start  int64  // unix nanoseconds
}

// Older reports whether an older release wrote the recording. Today's cores may then respond differently to its messages.
func (m *RecordingHeader) Older() bool { return m.Format < recordingFormat }

func (m *RecordingHeader) code(c *coder) {
	num(c, "format", &m.Format)
	c.string("kind", &m.Kind)
	config := []byte(m.Config) // a string would be cut at 64 KiB, and a configuration may contain a schema
	c.bytes("config", &config)
	m.Config = string(config)
	c.int("start", &m.Start)
}

// Recorder writes a recording. It has one owner. After an error it writes nothing more and returns the same error.
type Recorder struct {
	w     *bufio.Writer
	buf   []byte
	coder coder // reused for each message
	err   error
}

// NewRecorder starts a recording on w.
func NewRecorder(w io.Writer, h RecordingHeader) (*Recorder, error) {
	r := &Recorder{w: bufio.NewWriterSize(w, 64<<10)}
	h.Format = recordingFormat
	if _, err := r.w.WriteString(recordingMagic); err != nil {
		return nil, fmt.Errorf("wire: begin recording: %w", err)
	}
	c := coder{mode: encoding, buf: make([]byte, recordLength)}
	m := c.open()
	h.code(&c)
	c.close(m)
	r.buf = c.buf
	if err := r.write(); err != nil {
		return nil, err
	}
	return r, r.Flush()
}

// recordLength is the size of the length before each record.
const recordLength = 4

// Record appends a message that the core was given. It must have a body. It may have no recipients.
func (r *Recorder) Record(m *Message) error {
	if r.err != nil {
		return r.err
	}
	r.coder = coder{mode: encoding, buf: append(r.buf[:0], 0, 0, 0, 0)}
	r.coder.envelope(m)
	r.buf = r.coder.buf
	return r.write()
}

// write writes buf, which starts with room for the length of the rest.
func (r *Recorder) write() error {
	n := len(r.buf) - recordLength
	if n > maxRecorded {
		r.err = fmt.Errorf("wire: record a message of %d bytes: above %d", n, maxRecorded)
		return r.err
	}
	binary.BigEndian.PutUint32(r.buf, uint32(n))
	if _, err := r.w.Write(r.buf); err != nil {
		r.err = fmt.Errorf("wire: record: %w", err)
	}
	return r.err
}

// Flush flushes the buffer to the underlying writer.
func (r *Recorder) Flush() error {
	if r.err != nil {
		return r.err
	}
	if err := r.w.Flush(); err != nil {
		r.err = fmt.Errorf("wire: record: %w", err)
	}
	return r.err
}

// RecordingReader reads a recording message by message.
type RecordingReader struct {
	Header RecordingHeader

	r    *bufio.Reader
	at   int64 // bytes read so far
	read int   // messages read so far
}

// OpenRecording reads a recording's header. Errors wrap ErrMalformed or ErrTruncated.
func OpenRecording(r io.Reader) (*RecordingReader, error) {
	f := &RecordingReader{r: bufio.NewReaderSize(r, 64<<10)}
	magic := make([]byte, len(recordingMagic))
	if _, err := io.ReadFull(f.r, magic); err != nil || string(magic) != recordingMagic {
		return nil, fmt.Errorf("wire: open recording: it does not begin as one: %w", ErrMalformed)
	}
	f.at = int64(len(magic))
	b, err := f.record()
	if errors.Is(err, io.EOF) {
		err = fmt.Errorf("wire: open recording: no header: %w", ErrTruncated)
	}
	if err != nil {
		return nil, err
	}
	c := coder{mode: decoding, buf: b}
	m := c.open()
	f.Header.code(&c)
	c.close(m)
	if f.Header.Format > recordingFormat { // its header may have another layout
		return nil, fmt.Errorf("wire: open recording: format %d, this program reads up to %d: use a newer otpd: %w",
			f.Header.Format, recordingFormat, ErrMalformed)
	}
	if err := c.finish(); err != nil {
		return nil, fmt.Errorf("wire: open recording: %w: %w", ErrMalformed, err)
	}
	return f, nil
}

// Next returns the next message, io.EOF at the end, or an error that wraps ErrTruncated if the recording ends within a message.
//
// In a recording of an older release, members that were added since are zero. If that gives no valid message, the error wraps
// ErrOutdated and shows the recorded values.
func (f *RecordingReader) Next() (Message, error) {
	b, err := f.record()
	if err != nil {
		return Message{}, err
	}
	f.read++
	m, err := decodeRecorded(b, false)
	if err == nil {
		return m, nil
	}
	values, _, whole := appendAny(nil, b, 0)
	if !f.Header.Older() || !whole {
		return Message{}, fmt.Errorf("wire: read recording: message %d: %w: %w", f.read, ErrMalformed, err)
	}
	if m, err = decodeRecorded(b, true); err == nil {
		m, err = decodeRecorded(AppendMessage(nil, &m), false) // checks the members that stayed zero
	}
	if err != nil {
		return Message{}, fmt.Errorf("%w: %s", ErrOutdated, values)
	}
	return m, nil
}

func decodeRecorded(b []byte, older bool) (m Message, err error) {
	c := coder{mode: decoding, buf: b, loose: true, older: older}
	c.envelope(&m)
	return m, c.finish()
}

// record reads a length and its bytes.
func (f *RecordingReader) record() ([]byte, error) {
	var head [recordLength]byte
	n, err := io.ReadFull(f.r, head[:])
	switch {
	case errors.Is(err, io.EOF):
		return nil, io.EOF
	case err != nil:
		return nil, f.truncated(n, err)
	}
	size := binary.BigEndian.Uint32(head[:])
	if size > maxRecorded {
		return nil, fmt.Errorf("wire: read recording: %d bytes after byte %d: %w", size, f.at, ErrMalformed)
	}
	// ReadAll allocates only for existing bytes, so that a wrong length costs nothing.
	b, err := io.ReadAll(io.LimitReader(f.r, int64(size)))
	if err != nil || len(b) < int(size) {
		return nil, f.truncated(recordLength+len(b), err)
	}
	f.at += recordLength + int64(size)
	return b, nil
}

// truncated returns a notice that the end is missing.
func (f *RecordingReader) truncated(n int, err error) error {
	if err != nil && !errors.Is(err, io.ErrUnexpectedEOF) {
		return fmt.Errorf("wire: read recording after byte %d: %w", f.at, err)
	}
	return fmt.Errorf("wire: read recording: %d messages are whole, %d bytes of the next at byte %d are left out: %w", f.read, n, f.at, ErrTruncated)
}

// Recording is a whole recording in memory.
type Recording struct {
	Header   RecordingHeader
	Messages []Message
	Notice   string // what is missing at the end, empty if nothing
	Outdated int    // how many messages were left out: see ErrOutdated
}

// ReadRecording reads a whole recording. If it ends within a message, the messages before are returned, and Notice says so.
func ReadRecording(r io.Reader) (*Recording, error) {
	f, err := OpenRecording(r)
	if err != nil {
		return nil, err
	}
	rec := &Recording{Header: f.Header}
	for {
		m, err := f.Next()
		switch {
		case errors.Is(err, io.EOF):
			return rec, nil
		case errors.Is(err, ErrTruncated):
			rec.Notice = err.Error()
			return rec, nil
		case errors.Is(err, ErrOutdated):
			rec.Outdated++
			continue
		case err != nil:
			return nil, err
		}
		rec.Messages = append(rec.Messages, m)
	}
}
