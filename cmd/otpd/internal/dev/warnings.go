package dev

import (
	"fmt"
	"io"
	"sync"
)

// maxWarnings bounds the terminal's lines and the memory, because visitors can cause warnings.
const maxWarnings = 200

// warnings prints each warning once. It is safe for concurrent use.
type warnings struct {
	out io.Writer // set before the first warning

	mu      sync.Mutex
	printed map[string]bool // Guarded by mu.
}

func (w *warnings) warn(format string, args ...any) {
	text := fmt.Sprintf(format, args...)

	w.mu.Lock()
	isNew := !w.printed[text] && len(w.printed) < maxWarnings
	if isNew {
		w.printed[text] = true
	}
	w.mu.Unlock()

	if isNew {
		fmt.Fprintln(w.out, "Warning:", text)
	}
}
