package repl

import (
	"context"
	"io"
	"sync/atomic"
)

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
