// Echo sends back what it gets, over TCP, TLS, WebSocket, QUIC and WebTransport. Try it with: nc 127.0.0.1 7000
package main

import (
	"context"
	"flag"
	"io"
	"log"
	"os"
	"os/signal"
	"strings"

	"github.com/otpd/otpd/link"
)

func main() {
	addrs := flag.String("listen", "tcp://127.0.0.1:7000,tls://127.0.0.1:7001,127.0.0.1:7002", "addresses, with commas")
	flag.Parse()
	cert, pin, err := link.DevCertificate()
	if err != nil {
		log.Fatal(err)
	}
	l, err := link.Listen(link.Config{Addrs: strings.Split(*addrs, ","), TLS: cert, Dev: true, PerAddress: 20})
	if err != nil {
		log.Fatal(err)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	log.Printf("listening on %s, pin %x", l.Addrs(), pin)
	log.Print("stopped: ", l.Serve(ctx, func(_ context.Context, c *link.Conn) { _, _ = io.Copy(c, c) }))
}
