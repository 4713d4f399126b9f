package stateserver

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/messagedirector"
	"github.com/otpd/otpd/wire"
)

// daemon is a Server on a director of its own, in the bubble of a synctest. The test speaks for an AI and the database.
type daemon struct {
	*Server
	t        *testing.T
	director *messagedirector.Director
	ai, db   *peer
	logs     logLines
	stop     context.CancelFunc
	ended    chan error
}

// logLines is where a Server logs to.
type logLines struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *logLines) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(b)
}

// take returns what was logged since the last call, once all goroutines rest.
func (l *logLines) take() string {
	synctest.Wait()
	l.mu.Lock()
	defer l.mu.Unlock()
	defer l.text.Reset()
	return l.text.String()
}

func newDaemon(t *testing.T, cfg Config, options Options) *daemon {
	d := &daemon{t: t, director: newDirector(t), ended: make(chan error, 1)}
	d.ai, d.db = newPeer(t, d.director, tester), newPeer(t, d.director, database)
	options.Log = slog.New(slog.NewTextHandler(&d.logs, &slog.HandlerOptions{Level: slog.LevelDebug}))
	var err error
	d.Server, err = NewServer(cfg, d.director.Join("state"), options)
	require.NoError(t, err)
	ctx, stop := context.WithCancel(t.Context())
	d.stop = stop
	go func() { d.ended <- d.Run(ctx) }()
	t.Cleanup(func() { d.Last() }) // which waits for the end of Run
	synctest.Wait()
	return d
}

func newDirector(t *testing.T) *messagedirector.Director {
	d, err := messagedirector.New(messagedirector.Config{})
	require.NoError(t, err)
	return d
}

// received returns what has come for a peer, once all goroutines rest.
func (p *peer) received() []wire.Message {
	synctest.Wait()
	var batch []wire.Message
	_, err := p.p.Inbox().Take(&batch)
	require.NoError(p.t, err)
	return batch
}

func (d *daemon) create(n uint64) {
	id := do.NewID(1, 1, n)
	d.ai.send(do.ObjectChannel(id), &wire.Create{Context: 1, DO: id, Fields: fields.EmptyMap()})
	synctest.Wait()
}

// answer has the database answer its only request.
func (d *daemon) answer(with func(context uint32) wire.Body) {
	asked := d.db.received()
	require.Len(d.t, asked, 1)
	d.db.send(asked[0].From, with(asked[0].Body.Facts().Context))
}

// acknowledger is a standby that only acknowledges records, and only when it is told to.
type acknowledger struct{ *peer }

func (d *daemon) attach() acknowledger {
	a := acknowledger{newPeer(d.t, d.director, recordChannel(standbyName))}
	require.NoError(d.t, d.Attach(d.t.Context(), standbyName))
	return a
}

// catchUp acknowledges records until no more come without time passing.
func (a acknowledger) catchUp() {
	for records := a.received(); len(records) > 0; records = a.received() {
		last := records[len(records)-1]
		a.send(last.From, &wire.LogAck{Number: last.Body.(*wire.LogRecord).Number, Listens: true})
	}
}

// pause begins to pause the server for a complete standby. The result comes when that has caught up.
func (d *daemon) pause(ctx context.Context) <-chan error {
	require.True(d.t, d.Standbys()[0].Complete)
	paused := make(chan error, 1)
	go func() { paused <- d.Pause(ctx, standbyName) }()
	synctest.Wait()
	return paused
}

func TestNewServerRefusesAWrongConfig(t *testing.T) {
	_, err := NewServer(Config{}, newDirector(t).Join("state"), Options{})
	require.ErrorIs(t, err, ErrConfig)
}

func TestIdleServerSleeps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var inputs atomic.Int32
		d := newDaemon(t, firstShard(t, "world.dc"), Options{Record: func(wire.Message) error {
			if inputs.Add(1) > 100 {
				panic("the server spins, so the time of the test would never pass")
			}
			return nil
		}})
		d.create(1)
		before := inputs.Load()
		time.Sleep(time.Hour)
		require.Equal(t, before, inputs.Load())
		require.Nil(t, d.Standbys())
		d.stop()
		require.Len(t, d.Last().Images, 1)
	})
}

func TestServerGoesOnWhenItsRecordingFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDaemon(t, firstShard(t, "world.dc"), Options{Record: func(wire.Message) error { return errors.New("the disk is full") }})
		d.create(1)
		require.Len(t, bodiesOf[*wire.Done](d.ai.received()), 1)
		require.Regexp(t, `^time=\S+ level=ERROR msg="recording stopped: .*" err="the disk is full"\n$`, d.logs.take(), "once")
	})
}

// Level ERROR means that an operator has to act. A refused request does not need that, since its sender has the answer.
func TestServerLogsWhatAnOperatorHasToFix(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg, id := firstShard(t, "stores.dc"), do.NewID(1, 1, 1)
		d, avatar := newDaemon(t, cfg, Options{Grace: time.Second}), cfg.Schema.Class("Avatar")
		set := func() {
			d.ai.send(do.ObjectChannel(id), &wire.SetFields{Context: 2, DO: id, Fields: fieldsOf(avatar.FieldByName("HP"), "3"), Durable: true})
		}
		d.ai.send(do.ObjectChannel(id), &wire.DeleteRAM{Context: 1, DO: id})
		require.Contains(t, d.logs.take(), "level=DEBUG msg=refused")

		d.ai.send(do.ObjectChannel(id), &wire.Activate{Context: 1, DO: id, Class: wire.AnyClass})
		d.answer(func(c uint32) wire.Body { return &wire.DBObject{Context: c, DO: id, Class: avatar.Number(), Row: 4} })
		set()
		d.answer(func(c uint32) wire.Body {
			return &wire.DBWritten{Context: c, Rows: []uint64{5}, Lost: []wire.DBLost{{DO: id, Code: wire.CodeValue, Text: "a trigger"}}}
		})
		require.Regexp(t, `level=ERROR msg="stateserver: a value is in memory only: .*a trigger`, d.logs.take())

		set()
		d.answer(func(c uint32) wire.Body {
			return &wire.DBWritten{Context: c, Rows: []uint64{0}, Refused: []wire.DBRefusal{{DO: id, Code: wire.CodeConflict, Row: 2}}}
		})
		require.Regexp(t, `level=ERROR msg="stateserver: all active objects are written again.*has version 2, and had 5`, d.logs.take())

		d.stop()
		require.NoError(t, <-d.ended)
		require.Regexp(t, `level=ERROR msg="the database lacks some changes at shutdown".* objects=1`, d.logs.take())
	})
}

func TestServerLogsRowsThatCannotBeLoaded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		schema, err := do.ParseSchema([]byte("dclass Sign /*3 persistent */ { };"))
		require.NoError(t, err)
		d := newDaemon(t, Config{Instance: do.WellKnown(1), Partitions: []do.Partition{1}, Epoch: 1, Schema: schema}, Options{})
		query := bodiesOf[*wire.DBSelect](d.db.received())[0]
		d.db.send(do.ControlOf(do.RoleStateServer, do.WellKnown(1)), &wire.Failed{Context: query.Context, Of: query.Type(), Code: wire.CodeValue, Text: "a bad row"})
		require.Regexp(t, `level=ERROR msg="stateserver: persistent objects stay in the database: .*a bad row`, d.logs.take())
	})
}

// The world file must not get the objects of a State whose partitions another daemon has taken over.
func TestDeposedServerLeavesNoWorld(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, id := newDaemon(t, firstShard(t, "world.dc"), Options{}), do.NewID(1, 1, 2)
		d.create(1)
		d.ai.send(do.ObjectChannel(id), &wire.DeleteDisk{Context: 1, DO: id})
		d.answer(func(c uint32) wire.Body {
			return &wire.Failed{Context: c, Of: wire.TypeDBDelete, DO: id, Code: wire.CodeEpoch}
		})
		require.Nil(t, d.Last())
	})
}

// A sender repeats its messages after a failover, with their stamps.
func TestServerHandlesARepeatedMessageOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, id := newDaemon(t, firstShard(t, "world.dc"), Options{}), do.NewID(1, 1, 1)
		m := wire.Message{To: []do.Channel{do.ObjectChannel(id)}, From: tester, Body: &wire.GetActivated{Context: 1, DO: id}, Stamp: wire.Stamp{Sender: 5, Number: 1}}
		d.ai.p.RouteStamped([]wire.Message{m, m})
		require.Len(t, d.ai.received(), 1)
	})
}

// The first answers of a long batch do not wait for its end.
func TestServerRoutesDuringALongBatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var routed atomic.Int32
		d, id := newDaemon(t, firstShard(t, "world.dc"), Options{Keep: func(*Images) { routed.Add(1) }}), do.NewID(1, 1, 1)
		require.NoError(t, d.Inspect(t.Context(), func(*State) { // so that all of them are in one batch
			routed.Store(0)
			for range 2*routeAt + 1 {
				d.ai.send(do.ObjectChannel(id), &wire.GetActivated{Context: 1, DO: id})
			}
		}))
		require.Equal(t, 2*routeAt+1, len(d.ai.received()))
		require.Equal(t, int32(3), routed.Load())
	})
}

func TestSilenceOfAStandbyGrowsUntilItAcknowledges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDaemon(t, firstShard(t, "world.dc"), Options{})
		before := len(d.director.Stats().Participants)
		standby := d.attach()
		require.NoError(t, d.Attach(t.Context(), standbyName), "a request may be repeated")
		time.Sleep(130 * time.Millisecond) // which ends between two heartbeats
		require.Equal(t, []ReaderStatus{{Name: standbyName, Silent: 130 * time.Millisecond}}, d.Standbys())
		standby.catchUp()
		require.Equal(t, []ReaderStatus{{Name: standbyName, Complete: true}}, d.Standbys())

		standby.p.Leave()
		d.stop()
		require.NoError(t, <-d.ended)
		require.Len(t, d.director.Stats().Participants, before-1, "the server has left, with its link to the standby")
	})
}

func TestPausedServerReadsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDaemon(t, firstShard(t, "world.dc"), Options{})
		standby := d.attach()
		pause := func() {
			standby.catchUp()
			paused := d.pause(t.Context())
			require.Empty(t, paused, "the standby has to learn that all outputs have arrived")
			standby.catchUp()
			require.Len(t, paused, 1)
			require.NoError(t, <-paused)
		}
		pause()
		d.create(1)
		require.Zero(t, d.Counters().Objects)
		require.NoError(t, d.Resume(t.Context()))
		standby.catchUp()
		require.Len(t, bodiesOf[*wire.Done](d.ai.received()), 1)

		// The standby may have been promoted, so a server that is stopped now must not read its inbox either.
		pause()
		d.create(2)
		d.stop()
		require.ErrorIs(t, <-d.ended, ErrHandedOver)
		require.Equal(t, uint64(1), d.Counters().Objects)
	})
}

func TestServerGoesOnWhenAPauseFails(t *testing.T) {
	for name, c := range map[string]struct {
		detached bool
		err      error
	}{"the standby is detached": {true, ErrIncomplete}, "the standby stays silent": {false, context.DeadlineExceeded}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				d := newDaemon(t, firstShard(t, "world.dc"), Options{})
				d.attach().catchUp()
				d.create(1) // whose answer waits for the standby
				ctx, cancel := context.WithTimeout(t.Context(), time.Second)
				defer cancel()
				paused := d.pause(ctx)
				if c.detached {
					require.NoError(t, d.Detach(t.Context(), standbyName))
				}
				require.ErrorIs(t, <-paused, c.err)
				d.create(2)
				require.Equal(t, uint64(2), d.Counters().Objects)
			})
		})
	}
}

// newCompleteStandby returns a standby that has its first record, and a peer that speaks for the owner.
func newCompleteStandby(t *testing.T, first *wire.LogRecord) (*Standby, *messagedirector.Participant, *peer) {
	d := newDirector(t)
	p, owner := d.Join("standby"), newPeer(t, d, ackChannel(standbyName))
	s := NewStandby(standbyName, Config{Partitions: []do.Partition{1}}, p, nil)
	owner.send(recordChannel(standbyName), first)
	return s, p, owner
}

func TestBrokenStandbyEndsAndIsNotPromoted(t *testing.T) {
	for name, c := range map[string]struct {
		breaks func(standby *messagedirector.Participant, owner *peer)
		err    error
	}{
		"a record is missing": {func(_ *messagedirector.Participant, owner *peer) {
			owner.send(recordChannel(standbyName), &wire.LogRecord{Number: 7, Complete: true})
		}, ErrHole},
		"its participant has ended": {func(p *messagedirector.Participant, _ *peer) { p.Leave() }, messagedirector.ErrLeft},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s, p, owner := newCompleteStandby(t, firstRecord(t))
				ended := make(chan error, 1)
				go func() { ended <- s.Run(t.Context()) }()
				synctest.Wait()
				require.Equal(t, StandbyStatus{Complete: true, Epoch: 1}, s.Status())
				c.breaks(p, owner)
				require.ErrorIs(t, <-ended, c.err)
				require.Zero(t, s.Status())
				_, err := s.Promote(2, Options{})
				require.ErrorIs(t, err, ErrIncomplete)

				// Promote reads what Run has not.
				s, p, owner = newCompleteStandby(t, firstRecord(t))
				c.breaks(p, owner)
				_, err = s.Promote(2, Options{})
				require.ErrorIs(t, err, c.err)
			})
		})
	}
}

// The recording of a promoted standby begins with the objects that it had.
func TestRecordingOfAPromotedStandbyCanBeReplayed(t *testing.T) {
	cfg, first := firstShard(t, "world.dc"), firstRecord(t)
	avatar := imageOf(do.NewID(1, 1, 1), wire.ImageAlive, do.Location{})
	avatar.Entry.Class = cfg.Schema.Class("Avatar").Number()
	first.Replica.Images = []wire.Image{avatar}
	var file bytes.Buffer
	rec, err := wire.NewRecorder(&file, wire.RecordingHeader{Kind: "stateserver", Config: cfg.Text()})
	require.NoError(t, err)
	s, _, _ := newCompleteStandby(t, first)
	server, err := s.Promote(1, Options{Record: func(m wire.Message) error { return rec.Record(&m) }})
	require.NoError(t, err)
	var want []Scanned
	server.BeforeRun(func(s *State) { s.Scan(func(o Scanned) { want = append(want, o) }) })
	require.Len(t, want, 1)
	require.NoError(t, rec.Flush())
	requireReplay(t, &file, want)

	s, _, _ = newCompleteStandby(t, first)
	_, err = s.Promote(1, Options{Record: func(wire.Message) error { return errors.New("the disk is full") }})
	require.NoError(t, err, "a failover does not depend on the recording")
}
