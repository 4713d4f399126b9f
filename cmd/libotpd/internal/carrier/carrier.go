// Package carrier is the link mode of libotpd: a handle is one connection of a client that speaks the protocol itself.
// It makes QUIC with its datagrams look like a WebSocket. "Under your own client" in docs/games/native.md has the
// contract.
package carrier

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/otpd/otpd/cmd/libotpd/internal/mailbox"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/transport"
	"github.com/otpd/otpd/wire"
)

// lastWordsTime is how long a released handle may take to deliver its last frames.
const lastWordsTime = 3 * time.Second

// Run is the mailbox.Mode for links.
func Run(box mailbox.Box, options mailbox.Options) mailbox.Info {
	ctx, cancel := context.WithTimeout(context.Background(), dialTime)
	defer cancel()
	go func() {
		select {
		case <-box.Released():
			cancel()
		case <-ctx.Done():
		}
	}()

	if options.Agents {
		list, err := fetchAgents(ctx, options)
		if err != nil {
			return mailbox.Info{Error: err.Error()}
		}
		box.Put(list)
		return mailbox.Info{}
	}

	conn, err := dial(ctx, box, options)
	if err != nil {
		return mailbox.Info{Error: err.Error()}
	}
	return carry(box, conn)
}

// connection moves frames between a box and the network.
type connection struct {
	box  mailbox.Box
	conn transport.Conn
	out  outbound

	// receiving is held until the game's queue has the frames, so that the game sees them in the order in which in did.
	receiving sync.Mutex
	in        inbound
}

// carry serves an open connection until it ends.
func carry(box mailbox.Box, conn transport.Conn) mailbox.Info {
	info := mailbox.Info{Carrier: transport.Carrier(conn)}
	box.Describe(info)

	c := &connection{box: box, conn: conn}
	ctx, end := context.WithCancelCause(context.Background())
	var readers sync.WaitGroup
	readers.Go(func() { end(c.readStream()) })
	if conn.Datagrams() {
		readers.Go(func() { c.readDatagrams(ctx) })
	}
	go c.write(end) // it may wait in Take until Run has returned

	select {
	case <-ctx.Done():
	case <-box.Released():
		timer := time.AfterFunc(lastWordsTime, func() { end(nil) })
		<-ctx.Done()
		timer.Stop()
	}

	text := ""
	if c.out.goodbye.Load() {
		text = transport.Goodbye
	}
	_ = conn.Close(0, text) // it may have ended already
	readers.Wait()

	err := context.Cause(ctx)
	if closed, ok := errors.AsType[*transport.ClosedError](err); ok && closed.Remote && closed.Reason != 0 {
		info.Reason = int(closed.Reason)
		info.Error = closed.Text
	} else if text != transport.Goodbye {
		info.Error = err.Error()
	}
	return info
}

// readStream reads no further while the game's queue is full, so that flow control holds the server back.
func (c *connection) readStream() error {
	reader := transport.NewReader(c.conn, wire.MaxFrame)
	for {
		frames, err := reader.Next()
		if err != nil {
			return fmt.Errorf("receive: %w", err)
		}
		if err := c.receive(frames); err != nil {
			return fmt.Errorf("the server sent an invalid frame: %w", err)
		}
	}
}

func (c *connection) receive(frames []byte) error {
	c.receiving.Lock()
	defer c.receiving.Unlock()

	err := eachFrame(frames, func(kind wire.FrameType, frame []byte) error {
		if err := c.in.noteStream(kind, frame); err != nil {
			return err
		}
		return c.out.noteAnswer(kind, frame)
	})
	if err != nil {
		return err
	}

	c.box.Put(frames)
	return nil
}

func (c *connection) readDatagrams(ctx context.Context) {
	var frames []byte
	for {
		datagram, err := c.conn.ReceiveDatagram(ctx)
		if err != nil {
			return
		}

		c.receiving.Lock()
		frames, err = c.in.appendDatagram(frames[:0], datagram)
		if err == nil && len(frames) > 0 { // an invalid datagram counts as lost
			c.box.Put(frames)
		}
		c.receiving.Unlock()
	}
}

// write sends the game's messages until the handle is released.
func (c *connection) write(end context.CancelCauseFunc) {
	for frames, ok := c.box.Take(); ok; frames, ok = c.box.Take() {
		datagram, err := c.out.noteSent(frames, time.Now())
		if err != nil {
			end(fmt.Errorf("otpd_send: a message must consist of whole frames: %w", err))
			return
		}

		if len(datagram) > 0 && c.conn.Datagrams() {
			_ = c.conn.SendDatagram(datagram) // the stream has the same values
		}
		if _, err := c.conn.Write(frames); err != nil {
			return // readStream gets the server's last frames, and the reason
		}
	}

	// After a goodbye the server closes first, because QUIC drops what is unread at a close.
	if !c.out.goodbye.Load() {
		end(nil)
	}
}

// eachFrame calls visit with each frame, up to the first error.
func eachFrame(frames []byte, visit func(kind wire.FrameType, frame []byte) error) error {
	for len(frames) > 0 {
		kind, err := wire.PeekFrame(frames)
		if err != nil {
			return err
		}
		size, err := fields.Skip(frames)
		if err != nil {
			return err
		}

		if err := visit(kind, frames[:size]); err != nil {
			return err
		}
		frames = frames[size:]
	}
	return nil
}

// readInts reads the first members of a frame from eachFrame. Unlike wire.NextFrame, it accepts the further members
// that a later release may add, as the engines' clients do.
func readInts(frame []byte, members ...*int64) error {
	_, rest, err := fields.ReadUint(frame[1:])
	if err != nil {
		return err
	}

	for _, member := range members {
		*member, rest, err = fields.ReadInt(rest)
		if err != nil {
			return err
		}
	}
	return nil
}
