package main

import (
	"encoding/binary"
	"time"
)

// references are the functions that benchmarks are compared with. Each returns the nanoseconds of one round, measured over at
// least the given time.
var references = map[string]func(time.Duration) float64{"loop": loopTime, "copy": copyTime}

// repeated returns the mean time of f in nanoseconds.
func repeated(d time.Duration, f func()) float64 {
	n, begin := 0, time.Now()
	for {
		for range 16 {
			f()
		}
		n += 16
		if took := time.Since(begin); took >= d {
			return float64(took.Nanoseconds()) / float64(n)
		}
	}
}

// looped has the state of the loop. As a variable of the package it keeps the compiler from removing the loop.
var looped = newLoop()

type loop struct {
	keys  map[uint64]int
	buf   []byte
	state uint64
	sum   uint64
}

const loopKeys = 4096

func newLoop() *loop {
	l := &loop{keys: map[uint64]int{}, buf: make([]byte, 0, 256), state: 1}
	for i := range uint64(loopKeys) {
		l.keys[mix(i)] = int(i)
	}
	return l
}

// mix is the finaliser of splitmix64.
func mix(x uint64) uint64 {
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

// round does similar work to the hot path: it looks something up, branches on it, appends it and reads it back.
func (l *loop) round() {
	l.buf = l.buf[:0]
	for range 8 {
		l.state = l.state*6364136223846793005 + 1442695040888963407
		n := l.keys[mix(l.state>>52)]
		switch {
		case n < 128:
			l.buf = append(l.buf, byte(n))
		case n < 1024:
			l.buf = append(l.buf, 0xcd, byte(n>>8), byte(n))
		default:
			l.buf = binary.BigEndian.AppendUint64(append(l.buf, 0xcf), uint64(n))
		}
	}
	for _, b := range l.buf {
		l.sum = l.sum*31 + uint64(b)
	}
}

func loopTime(d time.Duration) float64 { return repeated(d, looped.round) }

// The buffers are larger than the caches of a core.
var copyFrom, copyTo = make([]byte, 4<<20), make([]byte, 4<<20)

func copyTime(d time.Duration) float64 { return repeated(d, func() { copy(copyTo, copyFrom) }) }
