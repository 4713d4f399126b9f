package conform

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
)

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
