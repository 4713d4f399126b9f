package server

import (
	"fmt"
	"net/netip"
	"path/filepath"
	"regexp"

	"github.com/otpd/otpd/internal/daemon"
)

// next prints what a developer needs after a start, to be copied: how a game joins and how a player connects.
func next(d *daemon.Daemon, data string) string {
	if abs, err := filepath.Abs(data); err == nil {
		data = abs
	}
	join := "file:" + filepath.Join(data, daemon.JoinFile)
	addr := near(d.Addrs()[0].String())
	text := fmt.Sprintf(`
A player connects with
    pin, err := hex.DecodeString(%q) // as in %s
    client.Dial(ctx, %[3]q, client.Config{Registry: classes, TLS: client.Pinned([32]byte(pin))})
and in a browser on this machine with
    const { connect } = await import('http://%[3]s/otpd.js')
    const world = await connect('http://%[3]s')
`, fmt.Sprintf("%x", d.Pin()), filepath.Join(data, daemon.PinFile), addr)
	if d.BusAddr() == "" {
		return "\nNo game can join: bus is empty.\n" + text
	}
	return fmt.Sprintf(`
A game joins with
    ai.Connect(ctx, ai.Config{Registry: classes, URL: %q})
`, join) + text + fmt.Sprintf(`
The smallest game does both; in the source of otpd:
    go run ./examples/hello ai %s
    go run ./examples/hello ring %x %s

`, word(join), d.Pin(), addr)
}

// near returns the address by which programs on this machine reach a listener.
func near(addr string) string {
	a, err := netip.ParseAddrPort(addr)
	if err != nil || !a.Addr().IsUnspecified() {
		return addr
	}
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, 1}), a.Port()).String()
}

// plain matches a word that needs no quotes in a shell.
var plain = regexp.MustCompile(`^[\w./:=@-]+$`)

// word returns an argument as it is written on a command line.
func word(s string) string {
	if plain.MatchString(s) {
		return s
	}
	return `"` + s + `"`
}
