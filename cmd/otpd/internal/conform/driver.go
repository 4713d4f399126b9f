package conform

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/coder/websocket"
	"github.com/coder/websocket/wsjson"

	"github.com/otpd/otpd/do"
)

// maxMessage is the size of the largest message from a driver, in bytes.
const maxMessage = 16 << 20

// message is a command for the driver.
type message = map[string]any

// failure is an error as a driver describes it.
type failure struct {
	Code, Reason int
	Text         string
	Until        float64 // the end of a maintenance in Unix seconds
}

func (f *failure) Error() string {
	return fmt.Sprintf("error code=%d reason=%d text=%q", f.Code, f.Reason, f.Text)
}

// reply is the answer to a command.
type reply struct {
	OK    json.RawMessage
	Error *failure
	Skip  bool // the library does not offer what a command about vectors needs
}

// report is any message from a driver.
type report struct {
	reply
	N        int
	Can      *[]string
	Saw      string
	Key, Old json.RawMessage // of an entry
	ID       do.ID
	Field    string
	Value    json.RawMessage
}

// Driver is one connection of a driver. It plays one scenario.
type Driver struct {
	// Set by newDriver, then read-only.
	suite *Suite
	ws    *websocket.Conn
	can   chan []string   // has the first message
	gone  context.Context // ends with the connection; its cause says why

	mu sync.Mutex
	// Guarded by mu.
	last    int
	waiting map[int]chan reply
	saw     func(report) // nil before the scenario begins
}

func newDriver(s *Suite, ws *websocket.Conn) *Driver {
	ws.SetReadLimit(maxMessage)
	gone, cancel := context.WithCancelCause(context.Background())
	d := &Driver{suite: s, ws: ws, can: make(chan []string, 1), gone: gone, waiting: map[int]chan reply{}}
	go func() { cancel(d.read()) }()
	return d
}

func (d *Driver) read() error {
	for first := true; ; first = false {
		_, text, err := d.ws.Read(context.Background())
		if err != nil {
			return fmt.Errorf("the driver's connection has ended: %w", err)
		}
		var r report
		if err := json.Unmarshal(text, &r); err != nil {
			return fmt.Errorf("the driver sent %s: %w", brief(string(text)), err)
		}
		d.mu.Lock()
		answer, saw := d.waiting[r.N], d.saw
		delete(d.waiting, r.N)
		d.mu.Unlock()
		switch {
		case first && r.Can != nil:
			d.can <- *r.Can
		case answer != nil:
			answer <- r.reply
		case r.Saw != "" && saw != nil:
			saw(r)
		default:
			return fmt.Errorf(`the driver sent %s: want "can" first, and then answers to open commands, or "saw"`, brief(string(text)))
		}
	}
}

// ask sends a command. The channel gets its answer.
func (d *Driver) ask(ctx context.Context, m message) (<-chan reply, error) {
	answer := make(chan reply, 1)
	d.mu.Lock()
	d.last++
	m["n"], d.waiting[d.last] = d.last, answer
	d.mu.Unlock()
	return answer, wsjson.Write(ctx, d.ws, m)
}

// hangUp closes the connection, which tells the driver to close its client and to connect again.
func (d *Driver) hangUp() { _ = d.ws.Close(websocket.StatusNormalClosure, "") } // the driver may be gone

// journal has what the handlers of one side have reported and no step has expected yet, by object. There is no order between two
// objects. The zero value is empty.
type journal struct {
	mu      sync.Mutex
	entries map[string][]string // Guarded by mu.
}

func (j *journal) add(object, entry string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.entries == nil {
		j.entries = map[string][]string{}
	}
	j.entries[object] = append(j.entries[object], entry)
}

// take removes the oldest entry of an object. ok is false if there is none.
func (j *journal) take(object string) (entry string, ok bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	list := j.entries[object]
	if len(list) == 0 {
		return "", false
	}
	j.entries[object] = list[1:]
	return list[0], true
}

// drain removes all entries, and returns them as text.
func (j *journal) drain() string {
	j.mu.Lock()
	defer j.mu.Unlock()
	var all []string
	for _, object := range slices.Sorted(maps.Keys(j.entries)) {
		if list := j.entries[object]; len(list) > 0 {
			all = append(all, fmt.Sprintf("%s %s", object, brief(strings.Join(list, " "))))
		}
	}
	j.entries = nil
	return strings.Join(all, "; ")
}

// logBuffer keeps a log for the message of a scenario that fails.
type logBuffer struct {
	mu   sync.Mutex
	text strings.Builder // Guarded by mu.
}

func (b *logBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(p)
}

func (b *logBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.String()
}
