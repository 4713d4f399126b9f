package repl

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"golang.org/x/term"

	"github.com/otpd/otpd/internal/daemon/printable"
	"github.com/otpd/otpd/internal/sys/sleep"
	"github.com/otpd/otpd/internal/sys/userfile"
)

// Config configures Run.
type Config struct {
	Server        // where a player connects
	Join   string // instead: the join URL for an AI, or file: and its path
	Script string // path; "": commands come from In
	In     io.Reader
	Out    io.Writer

	Auditor Auditor // is told what an AI changes; may be nil
}

// Run runs one session. With a script, or if In is no terminal, it returns the first failure.
func Run(ctx context.Context, cfg Config) (err error) {
	var sc *script
	if cfg.Script != "" {
		if sc, err = readScript(cfg.Script); err != nil {
			return err
		}
	}
	out := &output{w: cfg.Out}
	var s *session
	if cfg.Join != "" {
		s, err = join(ctx, cfg.Join, out.print)
	} else { // a WebSocket keeps all values in order, so a script can read what a call has changed
		cfg.Carrier = cmp.Or(cfg.Carrier, "websocket")
		_, s, err = (&dialer{Server: cfg.Server}).dial(ctx, out.print)
	}
	if err != nil {
		return err
	}
	s.auditor = cfg.Auditor
	defer s.close()
	switch in, isFile := cfg.In.(*os.File); {
	case sc != nil:
		err = sc.run(ctx, sc.steps, func(st *step) error {
			err := s.do(ctx, st)
			if err != nil && st.try {
				out.print("error: " + err.Error())
			}
			return err
		})
	case isFile && term.IsTerminal(int(in.Fd())):
		err = s.interact(ctx, in, out)
	default:
		err = s.lines(ctx, cfg.In)
	}
	if errors.Is(err, errQuit) || ctx.Err() != nil && errors.Is(err, ctx.Err()) {
		return nil
	}
	return err
}

// output prints lines for any goroutine. What players wrote cannot control the terminal.
type output struct {
	mu sync.Mutex
	w  io.Writer // Guarded by mu.
}

func (o *output) print(line string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	fmt.Fprintln(o.w, strings.ReplaceAll(printable.JSON(line), "\n", `\n`))
}

func (o *output) redirect(w io.Writer) (before io.Writer) {
	o.mu.Lock()
	defer o.mu.Unlock()
	before, o.w = o.w, w
	return before
}

// lines runs the commands of a pipe as they come.
func (s *session) lines(ctx context.Context, in io.Reader) error {
	lines := bufio.NewScanner(in)
	lines.Buffer(nil, int(userfile.Script.Max))
	next := func() (string, error) {
		if lines.Scan() {
			return lines.Text(), nil
		}
		return "", cmp.Or(lines.Err(), io.EOF)
	}

	for n := 1; ; n++ {
		line, ended := sleep.Call(ctx, next)
		st, err := parseStep(strings.TrimPrefix(line, "\ufeff"))
		if err == nil && st.verb != "" {
			if err = s.do(ctx, &st); err != nil && st.try && !errors.Is(err, errEnded) {
				s.print("error: " + err.Error())
				err = nil
			}
		}
		switch {
		case err != nil:
			return fmt.Errorf("line %d: %w", n, err)
		case errors.Is(ended, io.EOF):
			return nil
		case errors.Is(ended, bufio.ErrTooLong):
			return fmt.Errorf("line %d has more than %d MiB: the input is no script", n, userfile.Script.Max>>20)
		case ended != nil:
			return ended
		}
	}
}

// interact runs commands from a terminal.
func (s *session) interact(ctx context.Context, in *os.File, out *output) error {
	fd := int(in.Fd())
	cooked, err := term.MakeRaw(fd)
	if err != nil {
		return err
	}
	err = s.prompt(ctx, in, out, func() (int, int, error) { return term.GetSize(fd) })
	restored := term.Restore(fd, cooked)
	out.print("") // the shell's prompt gets a line of its own
	return cmp.Or(restored, err)
}

// prompt runs commands from a terminal in raw mode, with history and completion.
func (s *session) prompt(ctx context.Context, in io.Reader, out *output, size func() (width, height int, err error)) error {
	keys := &keyboard{keys: make(chan byte, typeAhead)}
	screen := out.redirect(io.Discard)
	defer out.redirect(screen)
	t := term.NewTerminal(struct {
		io.Reader
		io.Writer
	}{keys, screen}, "> ")
	t.AutoCompleteCallback = func(line string, pos int, key rune) (string, int, bool) {
		if key != '\t' {
			return "", 0, false
		}
		head, choices := s.complete(line[:pos])
		if len(choices) > 1 && head == line[:pos] {
			go s.print(strings.Join(choices, "  ")) // the terminal is locked during this call
		}
		return head + line[pos:], len(head), true
	}
	out.redirect(t)
	s.print("Connected. help lists the commands, classes the game's classes. Ctrl+D ends the session.")
	go keys.listen(in, func() { s.print("Ctrl+D or quit ends the session.") })
	for {
		if width, height, err := size(); err == nil && width > 0 {
			_ = t.SetSize(width, height) // it only redraws
		}
		line, err := sleep.Call(ctx, t.ReadLine)
		if errors.Is(err, io.EOF) {
			return nil
		} else if err != nil && !errors.Is(err, term.ErrPasteIndicator) {
			return err
		}
		st, err := parseStep(line)
		if err == nil && st.verb != "" {
			err = keys.interruptible(ctx, func(ctx context.Context) error { return s.do(ctx, &st) })
		}
		switch {
		case errors.Is(err, errQuit) || errors.Is(err, errEnded) || ctx.Err() != nil:
			return err
		case errors.Is(err, context.Canceled):
			s.print("interrupted")
		case err != nil:
			s.print("error: " + err.Error())
		}
	}
}

// complete extends the last word of a line as far as all choices agree.
func (s *session) complete(line string) (string, []string) {
	at := strings.LastIndexByte(line, ' ') + 1
	words, word := strings.Fields(strings.TrimPrefix(line[:at], "try ")), line[at:]
	choices := slices.DeleteFunc(s.choices(words, word), func(c string) bool { return !strings.HasPrefix(c, word) })
	slices.Sort(choices)
	if choices = slices.Compact(choices); len(choices) == 0 {
		return line, nil
	}
	common := choices[0]
	for !strings.HasPrefix(choices[len(choices)-1], common) {
		common = common[:len(common)-1]
	}
	if len(choices) == 1 && !strings.HasSuffix(common, ".") {
		common += " "
	}
	return line[:at] + common, choices
}

// choices returns what can follow some words.
func (s *session) choices(before []string, word string) (all []string) {
	if len(before) == 0 {
		return slices.Collect(maps.Keys(commands()))
	}
	usage := commands()[before[0]].usage
	if len(before) > 1 || usage == "" || usage == "DURATION" {
		return nil
	}
	if strings.Contains(usage, "CLASS") {
		return classNames(s.schema)
	}
	s.peer.run(func() { all = s.objectChoices(before[0], word) })
	return all
}

// objectChoices returns the objects, or the fields of the object in word, that can follow a verb. It uses the view.
func (s *session) objectChoices(verb, word string) (all []string) {
	if name, _, ok := strings.Cut(word, "."); ok {
		if o, err := s.object(name); err == nil {
			for _, f := range fieldNames(o.Class, verb) {
				all = append(all, name+"."+f)
			}
		}
		return all
	}
	all = slices.Collect(maps.Keys(s.names))
	for _, o := range slices.AppendSeq(s.inView(nil), maps.Values(s.uberdogs)) {
		all = append(all, o.Class.Name())
		if word != "" {
			all = append(all, o.ID.String())
		}
	}
	needsField := strings.HasPrefix(commands()[verb].usage, "OBJECT.")
	for i := 0; needsField && i < len(all); i++ {
		all[i] += "."
	}
	return all
}

const (
	ctrlC = 3
	// Ctrl+E and Ctrl+U, which empty the line of a term.Terminal.
	toEnd, eraseLeft = 5, 21
	typeAhead        = 64 << 10 // bytes
)

// keyboard reads a raw terminal, also while a command runs. As in a shell, Ctrl+C cancels that command, or else empties the line.
type keyboard struct {
	keys   chan byte // closed at the end of the input
	cancel atomic.Pointer[context.CancelFunc]
}

// listen reads until in ends. It calls idle for a Ctrl+C without a command.
func (k *keyboard) listen(in io.Reader, idle func()) {
	defer close(k.keys)
	var buf [256]byte
	for {
		n, err := in.Read(buf[:])
		for _, key := range buf[:n] {
			switch cancel := k.cancel.Load(); {
			case key != ctrlC:
				k.keys <- key
			case cancel != nil:
				(*cancel)()
			default:
				k.keys <- toEnd
				k.keys <- eraseLeft
				idle()
			}
		}
		if err != nil {
			return
		}
	}
}

// Read returns one key at a time.
func (k *keyboard) Read(p []byte) (int, error) {
	key, ok := <-k.keys
	if !ok {
		return 0, io.EOF
	}
	return copy(p, []byte{key}), nil
}

// interruptible runs a command with a context that Ctrl+C cancels.
func (k *keyboard) interruptible(ctx context.Context, command func(context.Context) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	k.cancel.Store(&cancel)
	defer k.cancel.Store(nil)
	return command(ctx)
}
