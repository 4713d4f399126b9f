package transport

import (
	"errors"
	"fmt"
	"os"
	"sync"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Poller reads many WebSockets on one goroutine. A goroutine for each would cost a wake-up and a second, empty read for each message.
//
// Go's own poller wakes the process for every packet, even if nobody waits for it. So a polled socket is taken out of that, and so is the
// epoll instance that has them all: it is behind a second one, which reports it only while Poll waits.
type Poller struct {
	// Set by NewPoller, then read-only.
	sockets int      // epoll: all sockets, and bell
	bell    int      // eventfd: something is in due
	gate    *os.File // epoll: sockets, while it is armed
	raw     syscall.RawConn

	events [256]unix.EpollEvent // Owned by Poll.
	ready  []*Polled            // Owned by Poll.
	armed  bool                 // Owned by Poll. The gate reports the sockets.

	mu sync.Mutex
	// Guarded by mu.
	all    map[int32]*Polled // nil after Close
	lastID int32
	due    []*Polled // to be read although their sockets may have nothing
}

// Polled is a connection of a Poller.
type Polled struct {
	poller *Poller
	id     int32 // in events; 0 is the bell
	conn   *webSocketConn
	reader Reader
	take   func(frames []byte, err error) // nil after the error
}

// pollMost is how many bytes of one socket are read in one turn.
const pollMost = 4 << 10

// NewPoller returns a Poller, which must be closed.
func NewPoller() (*Poller, error) {
	sockets, err1 := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	gate, err2 := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	bell, err3 := unix.Eventfd(0, unix.EFD_NONBLOCK|unix.EFD_CLOEXEC)
	err := errors.Join(err1, err2, err3)
	if err == nil {
		err = errors.Join(unix.SetNonblock(gate, true), // so that os.NewFile lets Go wait for it
			unix.EpollCtl(sockets, unix.EPOLL_CTL_ADD, bell, &unix.EpollEvent{Events: unix.EPOLLIN}),
			unix.EpollCtl(gate, unix.EPOLL_CTL_ADD, sockets, &unix.EpollEvent{}))
	}
	if err != nil {
		_, _, _ = unix.Close(sockets), unix.Close(gate), unix.Close(bell)
		return nil, fmt.Errorf("link: poller: %w", err)
	}
	p := &Poller{sockets: sockets, bell: bell, gate: os.NewFile(uintptr(gate), "poller"), all: map[int32]*Polled{}}
	p.raw, _ = p.gate.SyscallConn() // fails only for nil
	return p, nil
}

// Add takes over the reading of a connection that a Listener has accepted and nobody has used yet. Poll passes to take what Reader.Next
// would return, until that is an error, and neither frames nor an error when only a part of a frame or of a TLS record has come. take must
// not block. Add returns nil if the connection has to be read in the usual way.
func (p *Poller) Add(c Conn, limit int, take func(frames []byte, err error)) *Polled {
	ws, ok := c.(*webSocketConn)
	if !ok || ws.prompt == nil {
		return nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for p.lastID++; p.lastID == 0 || p.all[p.lastID] != nil; {
		p.lastID++
	}
	x := &Polled{poller: p, id: p.lastID, conn: ws, reader: *NewReader(ws, limit), take: take}
	if p.all == nil || !ws.prompt.detach(x.add) {
		return nil
	}
	p.all[x.id] = x
	ws.polled.Store(x)
	p.ring(x) // something may have come with the handshake
	return x
}

func (x *Polled) add(fd int) error {
	return unix.EpollCtl(x.poller.sockets, unix.EPOLL_CTL_ADD, fd, &unix.EpollEvent{Events: unix.EPOLLIN, Fd: x.id})
}

// ring has Poll read a connection. The caller holds mu.
func (p *Poller) ring(x *Polled) {
	if p.all == nil {
		return
	}
	if p.due = append(p.due, x); len(p.due) == 1 {
		one := uint64(1)
		_, _ = unix.Write(p.bell, (*[8]byte)(unsafe.Pointer(&one))[:])
	}
}

// Pause stops the reading after the present turn, until Resume.
func (x *Polled) Pause() {
	_ = x.control(func(fd int) error { return unix.EpollCtl(x.poller.sockets, unix.EPOLL_CTL_DEL, fd, nil) })
}

// Resume ends a Pause. Any goroutine may call it.
func (x *Polled) Resume() {
	if err := x.control(x.add); err != nil && !errors.Is(err, unix.EEXIST) {
		_ = x.conn.Close(0, "the system has no room to watch the connection")
	}
}

// control calls f with the socket, unless it or the poller has ended.
func (x *Polled) control(f func(fd int) error) error {
	p := x.poller
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.all[x.id] != x {
		return nil
	}
	return x.conn.prompt.control(f)
}

// closing has Poll report that the connection was closed, and returns its socket for the goodbye.
func (x *Polled) closing() *os.File {
	x.poller.mu.Lock()
	defer x.poller.mu.Unlock()
	x.poller.ring(x)
	return x.conn.prompt.attach()
}

// Poll waits until connections can be read, and gives each of them a turn. more says that others are waiting. It returns an error after
// Close. Only one goroutine may call it.
func (p *Poller) Poll() (more bool, err error) {
	n := 0
	if err := p.raw.Read(func(gate uintptr) bool {
		if n = p.look(); n == 0 && !p.armed {
			_ = unix.EpollCtl(int(gate), unix.EPOLL_CTL_MOD, p.sockets, &unix.EpollEvent{Events: unix.EPOLLIN})
			p.armed = true
			// Arming wakes nobody for what has come just before, if the gate still lists the sockets as ready from the last time.
			n = p.look()
		}
		return n > 0
	}); err != nil {
		return false, fmt.Errorf("link: poll: %w", err)
	}
	p.disarm()
	p.readReady(n)
	return n == len(p.events), nil
}

// PollNow is Poll without the wait, for a caller that polls seldom. So more also says that a connection may have more
// than one turn could read.
func (p *Poller) PollNow() (more bool, err error) {
	n := 0
	if err := p.raw.Control(func(uintptr) { n = p.look() }); err != nil {
		return false, fmt.Errorf("link: poll: %w", err)
	}

	cutShort := p.readReady(n)
	return cutShort || n == len(p.events), nil
}

// readReady gives a turn to the connections of the first n events. It reports whether one of them needs another.
func (p *Poller) readReady(n int) (cutShort bool) {
	p.findReady(p.events[:n])
	for _, x := range p.ready {
		x.read()
		cutShort = cutShort || x.conn.prompt.cutShort
	}
	clear(p.ready)
	return cutShort
}

// look fills events, and returns their number. It never waits, so Go need not know of the system call.
func (p *Poller) look() int {
	got, _, errno := unix.RawSyscall6(unix.SYS_EPOLL_PWAIT, uintptr(p.sockets), uintptr(unsafe.Pointer(&p.events[0])), uintptr(len(p.events)), 0, 0, 0)
	if errno != 0 {
		return 0
	}
	return int(got)
}

// disarm keeps further packets from waking the process.
func (p *Poller) disarm() {
	if p.armed {
		p.armed = false
		_ = p.raw.Control(func(gate uintptr) {
			_ = unix.EpollCtl(int(gate), unix.EPOLL_CTL_MOD, p.sockets, &unix.EpollEvent{})
		})
	}
}

func (p *Poller) findReady(events []unix.EpollEvent) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.ready = p.ready[:0]
	for _, e := range events {
		if x := p.all[e.Fd]; x != nil {
			p.ready = append(p.ready, x)
		}
	}
	if len(p.due) > 0 {
		_, _ = unix.Read(p.bell, make([]byte, 8))
		p.ready, p.due = append(p.ready, p.due...), nil
	}
}

// read reads the socket once, and passes all frames on that TLS and the Reader have then.
func (x *Polled) read() {
	x.conn.prompt.readable = pollMost
	x.conn.controlled = false
	for first := true; x.take != nil; first = false {
		frames, err := x.reader.Next()
		if frames == nil && err == nil {
			if first && x.conn.prompt.readable < pollMost && !x.conn.controlled {
				x.take(nil, nil)
			}
			return
		}
		if x.take(frames, err); err != nil {
			x.take = nil
			x.Pause()
			x.poller.mu.Lock()
			delete(x.poller.all, x.id)
			x.poller.mu.Unlock()
		}
	}
}

// Close ends Poll. Its connections stay open.
func (p *Poller) Close() {
	_ = p.gate.Close() // waits for Poll to leave the system calls
	p.mu.Lock()
	defer p.mu.Unlock()
	p.all, p.due = nil, nil
	_, _ = unix.Close(p.sockets), unix.Close(p.bell)
}
