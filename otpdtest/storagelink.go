package otpdtest

import "time"

// SetDatabaseLink delays what the daemon and its database send each other from now on. By default the database answers
// at once, so nothing can happen while a transaction is undecided. With a Loss of 1 it stalls until the link is
// changed. What is under way is lost at [World.RestartDaemon].
func (w *World) SetDatabaseLink(l Link) {
	w.t.Helper()
	w.checkLink("the database", l)
	defer w.take()()
	w.storage.host.link = l
}

// storageLink is the link between the daemon and its database.
type storageLink struct {
	host     *host
	up, down pipe // to the database, and from it
}

func newStorageLink(w *World) storageLink {
	h := &host{w: w}
	return storageLink{host: h, up: pipe{host: h}, down: pipe{host: h}}
}

// carry is cluster.Config.Postpone.
func (s *storageLink) carry(work func() (answer func())) bool {
	if s.up.direct() && s.down.direct() {
		return false
	}

	// The packet is always queued, because the database role is in the middle of a step.
	s.up.queue(false, func() { s.down.send(false, work()) })
	s.host.w.moved = true

	return true
}

// deliver hands over the work and the answers that are due, and reports whether there were any.
func (s *storageLink) deliver() bool {
	worked := s.up.deliver()
	answered := s.down.deliver()

	return worked || answered
}

// shorten returns step, or the time until the next packet arrives if that is less.
func (s *storageLink) shorten(step time.Duration) time.Duration {
	return s.down.shorten(s.up.shorten(step))
}

// drop loses everything that is under way.
func (s *storageLink) drop() {
	s.up.drop()
	s.down.drop()
}

// bypass finishes what is under way, and makes the link a perfect one until restore is called.
func (s *storageLink) bypass() (restore func()) {
	link := s.host.link
	s.host.link = Link{}

	for !s.up.direct() || !s.down.direct() {
		s.down.flush()
		s.up.flush()
	}

	return func() { s.host.link = link }
}
