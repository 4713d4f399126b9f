package transport

import "time"

const (
	// readEvery is how long packets may wait in the kernel. A busy Go process looks for packets no more often.
	readEvery = 10 * time.Millisecond
	// sleepAbove is how many packets an interval must exceed before a timer is cheaper than waking for each.
	sleepAbove = 3
)

// intervals decides whether a holder sleeps between its reads of the socket, or is woken by each packet. It decides
// anew after each interval, by the packets of that interval.
type intervals struct {
	length time.Duration // readEvery, except in tests

	began   time.Time // of the present interval
	packets int       // read since then
	asleep  bool      // arriving packets wake nobody

	emptied   bool      // the last read found no packet, and no sleep has followed it
	emptiedAt time.Time // no packet in the kernel is older
}

// over reports whether the present interval has ended.
func (v *intervals) over(now time.Time) bool { return now.Sub(v.began) >= v.length }

// begin starts the next interval. room is how many packets the kernel can keep. That must suffice for two packets from
// each connection, since all clients answer a tick at once, and for twice the traffic of the last interval.
func (v *intervals) begin(now time.Time, conns, room int) {
	if !v.asleep {
		v.emptiedAt = now
	}
	v.asleep = v.packets > sleepAbove && 2*max(v.packets, conns) <= room
	v.began = now
	v.packets = 0
}

// stop ends the sleeping.
func (v *intervals) stop() {
	v.asleep = false
	v.packets = 0
}

// note records a read that did not wait.
func (v *intervals) note(packets int, now time.Time) {
	v.packets += packets
	v.emptied = packets == 0
	if v.emptied {
		v.emptiedAt = now
	}
}

// arrival returns when a packet arrived that was read now. The kernel's stamp counts only within the last sleep,
// because the wall clock may have been set meanwhile.
func (v *intervals) arrival(stamp, now time.Time) time.Time {
	if !v.asleep || stamp.IsZero() {
		return now
	}
	return now.Add(-max(0, min(now.Sub(stamp), now.Sub(v.emptiedAt))))
}
