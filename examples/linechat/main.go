// Linechat sends each line to everybody who is connected. Try it in two terminals with: nc 127.0.0.1 7000
package main

import (
	"bufio"
	"context"
	"flag"
	"fmt"
	"log"
	"sync"
	"time"

	"github.com/otpd/otpd/link"
)

func main() {
	addr := flag.String("listen", "tcp://127.0.0.1:7000", "address")
	flag.Parse()
	l, err := link.Listen(link.Config{Addrs: []string{*addr}, PerAddress: 20})
	if err != nil {
		log.Fatal(err)
	}
	log.Printf("listening on %s", l.Addrs())
	var room sync.Map // of *link.Conn
	log.Fatal(l.Serve(context.Background(), func(_ context.Context, c *link.Conn) {
		room.Store(c, nil)
		defer room.Delete(c)
		fmt.Fprintln(c, "welcome,", c.RemoteAddr())
		for lines := bufio.NewScanner(c); lines.Scan(); {
			for member := range room.Range {
				to := member.(*link.Conn)
				_ = to.SetWriteDeadline(time.Now().Add(time.Second))
				// %q keeps control codes away from the terminals of others.
				if _, err := fmt.Fprintf(to, "%s: %q\n", c.RemoteAddr(), lines.Text()); err != nil {
					_ = to.CloseWithError(1, "too slow")
				}
			}
		}
	}))
}
