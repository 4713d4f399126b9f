// Command run is the Go client's driver as a program:
//
//	otpd conform -- go run ./cmd/otpd/internal/conform/godriver/run [-carrier websocket]
package main

import (
	"context"
	"flag"
	"log"
	"os"

	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/cmd/otpd/internal/conform/godriver"
)

func main() {
	carrier := flag.String("carrier", string(client.QUIC), "quic or websocket")
	parallel := flag.Int("parallel", 8, "how many scenarios to play at once")
	flag.Parse()
	if err := godriver.Run(context.Background(), os.Getenv("OTPD_CONFORM"), client.Carrier(*carrier), *parallel); err != nil {
		log.Fatal(err)
	}
}
