package conform

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/coder/websocket"

	"github.com/otpd/otpd/cmd/otpd/internal/conform/game"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/do/dc"
	"github.com/otpd/otpd/internal/sys/subprocess"
	"github.com/otpd/otpd/wire"
)

// Suite accepts the connections of a driver.
type Suite struct {
	// Set by Listen, then read-only.
	timeout time.Duration
	schema  *do.Schema // of clients
	addr    net.Addr
	server  *http.Server
	drivers chan *Driver
	over    chan struct{} // closed by Finish
	finish  sync.Once

	playing  atomic.Int32 // scenarios
	lastUsed atomic.Int64 // when the last one ended, in Unix nanoseconds; 0: none has
}

// Listen listens for a driver at a TCP address. timeout limits each step of a scenario, and each wait for the driver.
func Listen(addr string, timeout time.Duration) (*Suite, error) {
	registry, err := game.Registry()
	if err != nil {
		return nil, err
	}
	described, err := dc.BrowserSchema(registry.Schema())
	if err != nil {
		return nil, err
	}
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return nil, err
	}
	s := &Suite{timeout: timeout, schema: registry.Schema(), addr: l.Addr(), drivers: make(chan *Driver), over: make(chan struct{})}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /{$}", s.accept)
	mux.HandleFunc("GET /schema.json", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Access-Control-Allow-Origin", "*")
		w.Header().Set("Content-Type", "application/json")
		_, _ = w.Write(described) // the driver may be gone
	})
	s.server = &http.Server{Handler: mux, ReadHeaderTimeout: timeout}
	go func() { _ = s.server.Serve(l) }() // until Close
	return s, nil
}

// URL is where the driver connects.
func (s *Suite) URL() string { return "ws://" + s.addr.String() + "/" }

// Finish tells the driver to exit, on each connection that waits for a scenario now or later.
func (s *Suite) Finish() { s.finish.Do(func() { close(s.over) }) }

// Close calls Finish and stops listening.
func (s *Suite) Close() error {
	s.Finish()
	return s.server.Close()
}

func (s *Suite) accept(w http.ResponseWriter, r *http.Request) {
	ws, err := websocket.Accept(w, r, &websocket.AcceptOptions{OriginPatterns: []string{"127.0.0.1:*", "localhost:*"}})
	if err != nil {
		return // Accept has answered
	}
	d := newDriver(s, ws)
	select {
	case s.drivers <- d:
	case <-d.gone.Done():
		d.hangUp()
	case <-s.over:
		ctx, cancel := context.WithTimeout(context.Background(), s.timeout)
		defer cancel()
		_, _ = d.ask(ctx, message{"do": "exit"}) // it is not answered
		d.hangUp()
	}
}

// Next waits for a connection of the driver, on which the caller must then Play a scenario. It fails if none comes within the
// timeout while no scenario is playing.
func (s *Suite) Next(ctx context.Context) (*Driver, error) {
	for wait := s.timeout; ; {
		select {
		case d := <-s.drivers:
			s.playing.Add(1)
			return d, nil
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		case <-time.After(wait):
		}
		if s.playing.Load() > 0 {
			continue
		}
		last := s.lastUsed.Load()
		if last == 0 {
			return nil, fmt.Errorf("the driver did not connect to %s within %v", s.URL(), s.timeout)
		}
		if wait = s.timeout - time.Since(time.Unix(0, last)); wait <= 0 {
			return nil, fmt.Errorf("the driver did not connect again within %v: it must open a new WebSocket for each scenario", s.timeout)
		}
	}
}

// ErrSkipped is wrapped by the error of a scenario that needs something which the driver cannot do.
var ErrSkipped = errors.New("the driver cannot do")

// exitTime is how long a driver has to exit after the last scenario, before it is killed.
const exitTime = 5 * time.Second

// Run starts the driver's command with OTPD_CONFORM in its environment, and plays scenarios with it. Without a command it waits for
// a driver that somebody else starts. out gets a line for each scenario, and the totals last. log gets the driver's own output. The
// error says that scenarios have failed, or why the rest could not be played; these count as failed.
func (s *Suite) Run(ctx context.Context, scenarios []*Scenario, command []string, out, log io.Writer) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stop := s.Finish
	if len(command) == 0 {
		fmt.Fprintf(log, "waiting for a driver at %s\n", s.URL())
	} else {
		var err error
		if stop, err = s.launch(command, log, cancel); err != nil {
			return err
		}
	}
	var (
		work    sync.WaitGroup
		results = tally{out: out}
		err     error
	)
	for _, sc := range scenarios {
		var d *Driver
		if d, err = s.Next(ctx); err != nil {
			break
		}
		work.Go(func() { results.add(sc, d.Play(ctx, sc)) })
	}
	work.Wait()
	failed := len(scenarios) - results.passed - results.skipped
	if err == nil && failed > 0 {
		err = errors.Join(context.Cause(ctx), fmt.Errorf("%d of %d scenarios failed", failed, len(scenarios)))
	}
	stop()
	fmt.Fprintf(out, "%d passed, %d failed, %d skipped\n", results.passed, failed, results.skipped)
	return err
}

// launch starts a driver. exited is called when it ends, and stop makes it end.
func (s *Suite) launch(command []string, log io.Writer, exited func(error)) (stop func(), err error) {
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Env = append(os.Environ(), "OTPD_CONFORM="+s.URL())
	cmd.Stdout, cmd.Stderr, cmd.WaitDelay = log, log, time.Second
	driver, err := subprocess.Start(cmd)
	if err != nil {
		return nil, fmt.Errorf("start the driver: %w", err)
	}
	go func() {
		<-driver.Done
		exited(fmt.Errorf("the driver ended before the suite did: %s", cmd.ProcessState))
	}()
	return func() {
		s.Finish()
		wait := exitTime
		if s.lastUsed.Load() == 0 {
			wait = 0 // it has never connected, so it cannot be told
		}
		_ = driver.Wait(wait) // exited is told
	}, nil
}

// tally prints and counts results.
type tally struct {
	mu sync.Mutex
	// Guarded by mu.
	out             io.Writer
	passed, skipped int
}

func (t *tally) add(s *Scenario, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case err == nil:
		t.passed++
		fmt.Fprintf(t.out, "ok    %s\n", s.Name)
	case errors.Is(err, ErrSkipped):
		t.skipped++
		fmt.Fprintf(t.out, "skip  %s: %v\n", s.Name, err)
	default:
		fmt.Fprintf(t.out, "FAIL  %s\n      %s\n      %s\n", s.Name, s.Rule, strings.ReplaceAll(err.Error(), "\n", "\n      "))
	}
}

// vectors are the vectors of all scenarios, for the unit tests of a client.
type vectors struct {
	Values    []valueVector `json:"values"`
	Steps     []stepVector  `json:"steps"`
	Smoothing []smoothing   `json:"smoothing"`
	Small     []smallVector `json:"small"`
}

type valueVector struct {
	Field string          `json:"field"` // of Sample
	Type  string          `json:"type"`
	Value json.RawMessage `json:"value"`
	Valid bool            `json:"valid"`
	Bytes string          `json:"bytes,omitempty"` // the canonical encoding of a valid value, in hex
}

type stepVector struct {
	Grid json.RawMessage `json:"grid"`
	From json.Number     `json:"from"`
	X    json.RawMessage `json:"x"`
	Y    json.RawMessage `json:"y"`
	To   *int            `json:"to"` // nil: outside of the grid
}

// Write writes what the author of a client needs into a directory: game.dc, vectors.json, and the scenarios.
func Write(dir string) error {
	registry, err := game.Registry()
	if err != nil {
		return err
	}
	scenarios, err := Scenarios("")
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Join(dir, "scenarios"), 0o755); err != nil {
		return err
	}
	var all vectors
	for _, s := range scenarios {
		if err := errors.Join(all.add(s, registry.Schema()), os.WriteFile(filepath.Join(dir, "scenarios", s.Name+".txt"), []byte(s.text), 0o644)); err != nil {
			return err
		}
	}
	text, err := json.MarshalIndent(all, "", " ")
	if err != nil {
		return err
	}
	return errors.Join(
		os.WriteFile(filepath.Join(dir, "game.dc"), registry.Schema().Text(), 0o644),
		os.WriteFile(filepath.Join(dir, "vectors.json"), append(text, '\n'), 0o644),
	)
}

// add adds the vectors of a scenario.
func (v *vectors) add(s *Scenario, schema *do.Schema) (err error) {
	var grid json.RawMessage
	for _, st := range s.steps {
		switch st.verb {
		case "game create":
			if text, ok := strings.CutPrefix(st.args[len(st.args)-1], "Ground="); ok {
				grid = json.RawMessage(text)
			}
		case "valid", "invalid":
			err = v.addValues(object{name: "Sample", class: schema.Class("Sample")}, st)
		case "step":
			x := stepVector{Grid: grid, From: json.Number(st.args[0]), X: json.RawMessage(st.args[1]), Y: json.RawMessage(st.args[2])}
			if to, err := strconv.Atoi(st.args[3]); err == nil {
				x.To = &to
			}
			v.Steps = append(v.Steps, x)
		case "small":
			err = v.addSmall(object{name: "Walker", class: schema.Class("Walker")}, st.args)
		case "smooth":
			var x smoothing
			x, err = parseSmoothing(st.args)
			v.Smoothing = append(v.Smoothing, x)
		}
		if err != nil {
			return fmt.Errorf("%s.txt:%d: %w", s.Name, st.line, err)
		}
	}
	return nil
}

// addValues fails if the server's verdict on a value is not that of the scenario.
func (v *vectors) addValues(sample object, st step) error {
	f, err := sample.field(st.args[0])
	if err != nil {
		return err
	}
	for _, word := range st.args[1:] {
		x := valueVector{Field: f.Name, Type: f.Type.String(), Valid: st.verb == "valid"}
		if x.Value, err = value(word); err != nil {
			return err
		}
		b, err := encode(f.Type, x.Value)
		if accepted := err == nil && f.Check(b) == nil && len(b) < wire.MaxClientFrame; accepted != x.Valid {
			return fmt.Errorf("%s is not %s for the server", word, st.verb)
		}
		if x.Valid {
			x.Bytes = hex.EncodeToString(b)
		}
		v.Values = append(v.Values, x)
	}
	return nil
}
