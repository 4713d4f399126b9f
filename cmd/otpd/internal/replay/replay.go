// Package replay implements `otpd replay`. It feeds recorded inputs to new cores and prints their inputs and outputs in the
// language of the scenarios. Cores are deterministic, so the outputs are those of the recorded run, unless an older
// release made the recording.
package replay

import (
	"bufio"
	"cmp"
	"encoding/hex"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/otpd/otpd/clientagent"
	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/daemon/printable"
	"github.com/otpd/otpd/stateserver"
	"github.com/otpd/otpd/wire"
)

// Options select what to replay and what to print.
type Options struct {
	Dir    string
	Core   string // name of the core, or of one file without its suffix; empty for all
	Object string // print only lines that contain it
	Quiet  bool
}

// ErrNothing is returned if there is no recording.
var ErrNothing = errors.New("no recordings there")

// core has the methods that the States of all roles have.
type core interface {
	Start(out *wire.Outbox)
	Step(m wire.Message, out *wire.Outbox) error
}

// Run replays all files that match the options.
func Run(w io.Writer, o Options) error {
	files, err := filepath.Glob(filepath.Join(o.Dir, "*"+daemon.RecordingSuffix))
	if err != nil {
		return err
	}
	slices.SortFunc(files, func(a, b string) int {
		coreA, numberA := daemon.RecordedCore(a)
		coreB, numberB := daemon.RecordedCore(b)
		return cmp.Or(cmp.Compare(coreA, coreB), cmp.Compare(numberA, numberB))
	})
	found := false
	out := bufio.NewWriter(w)
	for _, path := range files {
		name := strings.TrimSuffix(filepath.Base(path), daemon.RecordingSuffix)
		if core, _ := daemon.RecordedCore(path); o.Core != "" && o.Core != name && o.Core != core {
			continue
		}
		found = true
		if err := replayFile(out, path, name, o); err != nil {
			return errors.Join(fmt.Errorf("%s: %w", path, err), out.Flush())
		}
	}
	if !found {
		return fmt.Errorf("%s: %w", o.Dir, ErrNothing)
	}
	return out.Flush()
}

// replayFile replays the recording of one core.
func replayFile(w io.Writer, path, name string, o Options) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	r, err := wire.OpenRecording(bufio.NewReaderSize(f, 1<<20))
	if err != nil {
		return err
	}
	printer := &wire.Printer{Versions: true}
	c, err := newCore(r.Header, printer)
	if err != nil {
		return err
	}
	p := player{w: w, core: c, o: o, printer: printer, sum: fnv.New64a()}
	p.line("# %s, recorded %s", name, time.Unix(0, r.Header.Start).UTC().Format(time.RFC3339Nano))
	if r.Header.Older() {
		fmt.Fprintf(w, "# %s: recorded by an older release, so it cannot be replayed exactly: the inputs are the recorded ones, "+
			"but the outputs are those of this release\n", name)
	}
	c.Start(&p.out)
	p.outputs()
	for {
		m, err := r.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if errors.Is(err, wire.ErrTruncated) {
			fmt.Fprintf(w, "# cut off here: %v\n", err)
			break
		}
		if errors.Is(err, wire.ErrOutdated) {
			p.line("! skipped: %v", err)
			continue
		}
		if err != nil {
			return err
		}
		p.input(m)
	}
	fmt.Fprintf(w, "# %s: %d inputs, %d messages out, %d frames out, hash %s\n", name, p.in, p.sent, p.frames, hex.EncodeToString(p.sum.Sum(nil)))
	return nil
}

// newCore returns a core with the recorded configuration. If that has a schema, the printer gets it.
func newCore(h wire.RecordingHeader, printer *wire.Printer) (core, error) {
	switch h.Kind {
	case "stateserver":
		cfg, err := stateserver.ParseConfig(h.Config)
		if err != nil {
			return nil, err
		}
		printer.Schema = cfg.Schema
		return stateserver.New(cfg)
	case "clientagent":
		cfg, err := clientagent.ParseConfig(h.Config)
		if err != nil {
			return nil, err
		}
		return clientagent.New(cfg)
	case "database":
		cfg, err := database.ParseConfig(h.Config)
		if err != nil {
			return nil, err
		}
		return database.New(cfg)
	}
	return nil, fmt.Errorf("a core of kind %q is not known", h.Kind)
}

// player feeds a core and prints what happens.
type player struct {
	w       io.Writer
	core    core
	o       Options
	printer *wire.Printer
	out     wire.Outbox
	sum     interface {
		io.Writer
		Sum([]byte) []byte
	}
	in, sent, frames int
}

// input passes a message to the core and prints both sides. A Tick is printed only if it causes something.
func (p *player) input(m wire.Message) {
	p.in++
	p.learn(m)
	text := "< " + p.printer.Message(m)
	if f, ok := m.Body.(*wire.Flush); ok {
		if a, ok := p.core.(*clientagent.State); ok {
			a.FlushPart(f, func(out *clientagent.Out) { p.client(&text, out) })
			p.line("%s", text)
			return
		}
	}
	err := p.core.Step(m, &p.out)
	if d, ok := p.core.(*database.State); ok {
		d.Work() // the results are among the recorded inputs
	}
	if _, tick := m.Body.(*wire.Tick); !tick || len(p.out.Messages) > 0 || err != nil {
		p.line("%s", text)
	}
	if err != nil {
		p.line("! refused: %v", err)
	}
	p.outputs()
}

// outputs prints the messages from the core.
func (p *player) outputs() {
	for _, m := range p.out.Messages {
		p.sent++
		p.line("    > %s", p.printer.Message(m))
	}
	p.out.Reset()
}

// client prints the output to one client, below the line of the input.
func (p *player) client(text *string, out *clientagent.Out) {
	show := func(kind string, b []byte) {
		for len(b) > 0 {
			f, n, err := wire.NextFrame(b)
			if err != nil {
				*text += fmt.Sprintf("\n    >> %s: %v", kind, err)
				return
			}
			p.frames++
			*text += fmt.Sprintf("\n    >> %s %s: %s", kind, out.Session, p.printer.Frame(f))
			b = b[n:]
		}
	}
	show("stream", out.Stream)
	show("datagram", out.Datagrams)
	if out.Close {
		*text += fmt.Sprintf("\n    >> close %s: %s %s", out.Session, out.Reason, printable.Line(out.Text))
	}
	out.Stream, out.Datagrams, out.Ends = out.Stream[:0], out.Datagrams[:0], out.Ends[:0]
}

// learn remembers the schema that the core is told, so that classes and fields have names.
func (p *player) learn(m wire.Message) {
	r, ok := m.Body.(*wire.SchemaRecord)
	if !ok || len(r.Text) == 0 {
		return
	}
	if s, err := do.ParseSchema(r.Text); err == nil {
		p.printer.Schema = s
	}
}

// line prints a line and adds it to the checksum.
func (p *player) line(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	_, _ = io.WriteString(p.sum, text) // a hash does not fail
	if p.o.Quiet || p.o.Object != "" && !strings.Contains(text, p.o.Object) {
		return
	}
	fmt.Fprintln(p.w, printable.Lines(text))
}
