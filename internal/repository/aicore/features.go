package aicore

import (
	"cmp"
	"errors"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/binding"
	"github.com/otpd/otpd/internal/messagekind"
	"github.com/otpd/otpd/wire"
)

// Feature is a package on top of the engine that keeps rows of its own. It is told of the rows that handlers write.
type Feature interface {
	// Watch is told of each write that is about to be sent.
	Watch(w *Write)
	// Committed is told of the ops of each call of Transact that has committed.
	Committed(ops []Op)
}

// AddFeature has a feature told of rows from now on.
func (s *State) AddFeature(f Feature) { s.features = append(s.features, f) }

// FeatureOf returns the feature with the type F, which must have been added.
func FeatureOf[F Feature](s *State) F {
	f, _ := FindFeature[F](s)
	return f
}

// FindFeature is FeatureOf for a feature that may be missing.
func FindFeature[F Feature](s *State) (f F, ok bool) {
	for _, added := range s.features {
		if f, ok = added.(F); ok {
			break
		}
	}
	return f, ok
}

// Pinned returns where the running handler keeps the versions of the game's tables until its run ends. It returns nil
// outside of handlers.
func (s *State) Pinned() *any {
	if a := s.running(); a != nil {
		return &a.pinned
	}
	return nil
}

// Courier is what the engine calls of package courier, which is on top of it and sends durable messages.
type Courier interface {
	SendMessage(to [16]byte, kind *messagekind.Kind, arg any, at time.Time) (id [16]byte, err error)
	ChangeAlarm(of [16]byte, kind *messagekind.Kind, change messagekind.AlarmChange, at time.Time) error
	ClearAlarms(id do.ID, class *do.Class) error
	NoteRefusal(w *Write, b *wire.Failed)

	ReceiveClaim(from do.Channel, b *wire.Dispatching)
	ReceiveNotices(from do.Channel, b *wire.MessagesDue)
	Join()
	EndRound()
	Resign()
}

// SetCourier gives the engine its courier.
func (s *State) SetCourier(c Courier) { s.courier = c }

// noCourier is the courier of an engine that runs by itself, as in a test.
type noCourier struct{}

var errNoCourier = errors.New("repository: this AI has no courier for durable messages")

func (noCourier) SendMessage([16]byte, *messagekind.Kind, any, time.Time) ([16]byte, error) {
	return do.ID{}, errNoCourier
}

func (noCourier) ChangeAlarm([16]byte, *messagekind.Kind, messagekind.AlarmChange, time.Time) error {
	return errNoCourier
}

func (noCourier) ClearAlarms(do.ID, *do.Class) error           { return nil }
func (noCourier) NoteRefusal(*Write, *wire.Failed)             {}
func (noCourier) ReceiveClaim(do.Channel, *wire.Dispatching)   {}
func (noCourier) ReceiveNotices(do.Channel, *wire.MessagesDue) {}
func (noCourier) Join()                                        {}
func (noCourier) EndRound()                                    {}
func (noCourier) Resign()                                      {}

// Partitions returns the highest partition of the cluster.
func (s *State) Partitions() uint16 { return s.partitions }

// NewestSchema returns the cluster's schema, also with the classes that this process has not needed yet.
func (s *State) NewestSchema() *do.Schema { return cmp.Or(s.schemas.newest, s.ClusterSchema) }

// Works reports whether the process is part of the cluster, and is not about to leave it.
func (s *State) Works() bool {
	away := s.failure != nil || s.reloads.away || s.Scheduler.Closed.Load()
	return !away && !s.role.leaving
}

// SendNow puts a message into the output, whatever becomes of the running handler.
func (l *clusterLink) SendNow(to do.Channel, b wire.Body) { l.send(to, b) }

// AnnounceMessages tells all couriers, this process's included, of messages that a request has stored.
func (s *State) AnnounceMessages(notice *wire.MessagesDue) {
	s.courier.ReceiveNotices(do.Channel{}, notice)
	s.SendNow(wire.CouriersChannel(), notice)
}

// CopyLink returns the link through which a Go object of AttachCopy reaches its object.
func (s *State) CopyLink() binding.Link { return remote{s} }

// RemoveRow is RemoveBareRow, and also clears the alarms that end with the row.
func (s *State) RemoveRow(id do.ID, class *do.Class, version uint64) error {
	if err := s.RemoveBareRow(id, class, version); err != nil {
		return err
	}
	return s.courier.ClearAlarms(id, class)
}

// AttachCopy gives an id to a Go object that stays outside of the repository. Only messages can be sent through it.
func (s *State) AttachCopy(in *binding.Instance, id do.ID, class *do.Class) {
	in.Attach(id, class, remote{s})
	in.Detach()
}

// SendMessage lets messages be sent through the copy of an object.
func (r remote) SendMessage(to [16]byte, kind *messagekind.Kind, arg any, at time.Time) ([16]byte, error) {
	return r.s.courier.SendMessage(to, kind, arg, at)
}

// NoteFailure is that of the State.
func (r remote) NoteFailure(of [16]byte, err error) error { return r.s.NoteFailure(of, err) }

// ChangeAlarm does the same for alarms.
func (r remote) ChangeAlarm(of [16]byte, kind *messagekind.Kind, change messagekind.AlarmChange, at time.Time) error {
	return r.s.courier.ChangeAlarm(of, kind, change, at)
}
