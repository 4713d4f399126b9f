//go:build linux

package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

const (
	subnet     = "10.77.0."
	ownAddress = subnet + "1"
	lossless   = 100 // the last byte of the address without loss; each further one loses another percent
	oneWay     = 40 * time.Millisecond
)

// losses returns the percentages that are measured.
func losses() []int { return []int{0, 2, 5} }

func addressWithLoss(percent int) string { return fmt.Sprint(subnet, lossless+percent) }

// path is a TUN device that sends each packet back with its addresses swapped, which leaves the checksums right. So a
// player who dials any address of the subnet reaches the server on this machine, and the answers take the same way.
// Unlike netem, it needs no kernel module that containers often lack.
type path struct {
	device     *os.File
	underWay   chan packet
	sent, lost [256]atomic.Int64 // by the last byte of the address
}

type packet struct {
	bytes []byte
	due   time.Time
}

// startPath makes the device in the namespace of the calling thread. It runs until the process ends.
func startPath(ctx context.Context) (*path, error) {
	request, err := unix.NewIfreq("lossy")
	if err != nil {
		return nil, err
	}
	request.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI)

	fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, fmt.Errorf("open /dev/net/tun: %w", err)
	}
	if err := unix.IoctlIfreq(fd, unix.TUNSETIFF, request); err != nil {
		return nil, fmt.Errorf("make a TUN device: %w", err)
	}

	ip := command(ctx, "ip", "-batch", "-")
	ip.Stdin = strings.NewReader("link set lo up\nlink set lossy up\naddr add " + ownAddress + "/24 dev lossy\n")
	if err := ip.Run(); err != nil {
		return nil, fmt.Errorf("ip: %w", err)
	}

	p := &path{device: os.NewFile(uintptr(fd), "lossy"), underWay: make(chan packet, 1<<14)}
	go p.read()
	go p.deliver()
	return p, nil
}

func (p *path) read() {
	for {
		b := make([]byte, 1500)
		n, err := p.device.Read(b)
		if err != nil {
			panic(err)
		}
		if b[0]>>4 != 4 {
			continue // IPv6 looks for routers
		}

		from, to := (*[4]byte)(b[12:]), (*[4]byte)(b[16:])
		p.sent[to[3]].Add(1)
		if rand.IntN(100) < int(to[3])-lossless {
			p.lost[to[3]].Add(1)
			continue
		}

		*from, *to = *to, *from
		p.underWay <- packet{b[:n], time.Now().Add(oneWay)}
	}
}

func (p *path) deliver() {
	for next := range p.underWay {
		time.Sleep(time.Until(next.due))
		if _, err := p.device.Write(next.bytes); err != nil {
			panic(err)
		}
	}
}

func (p *path) report() {
	for _, percent := range losses() {
		host := lossless + percent
		fmt.Printf("%d %%: %d of %d packets were lost\n", percent, p.lost[host].Load(), p.sent[host].Load())
	}
}
