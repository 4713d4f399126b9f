// Libotpd is the native library for engines, and for languages that can call C. scripts/native.sh builds it, otpd.h is
// its interface, and docs/games/native.md its manual.
//
// A plain Go library crashes .NET and Mono. Two rules prevent that:
//
//   - No thread of the game runs Go. The exported functions are in C, and only use queues (mailbox.c). Go serves the
//     other ends on its own threads (box.go).
//   - The host gets its signal handlers back when Go has started (host.c).
package main

import (
	"github.com/otpd/otpd/cmd/libotpd/internal/carrier"
	"github.com/otpd/otpd/cmd/libotpd/internal/mailbox"
	"github.com/otpd/otpd/cmd/libotpd/internal/player"
)

// main is never called in a library.
func main() {}

// run serves one handle, whose first message has the options.
func run(box mailbox.Box) mailbox.Info {
	text, _ := box.Take()
	options, err := mailbox.ParseOptions(string(text))
	if err != nil {
		return mailbox.Info{Error: err.Error()}
	}

	if options.Link {
		return carrier.Run(box, options)
	}
	return player.Run(box, options)
}
