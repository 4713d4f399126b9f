package otpdtest

import (
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/otpdtest/internal/control"
	"github.com/otpd/otpd/wire"
)

var _ control.World = (*host)(nil)

func (s *host) JudgeLog(judge func(control.Line)) { s.w.log.judge = judge }

func (s *host) WatchClients(sent func(loop.Handler, *do.Field, []byte)) { s.w.sent = sent }

func (s *host) FailsOnAdviceOf(release string) bool {
	return s.w.cfg.failOnAdviceOf.gives(aicore.Advice{Since: release})
}

func (s *host) CallAuth(name string, account do.ID) func() ([]byte, error) {
	defer s.w.take()()
	return s.w.callAuth(name, account)
}

func (s *host) Connected(name string) bool {
	defer s.w.take()()
	return slices.ContainsFunc(s.w.members, func(m *member) bool { return m.host.name == name })
}

func (s *host) InMemory() (objects []wire.Entry) {
	defer s.w.take()()

	for _, shard := range s.w.cluster.Last() {
		for _, image := range shard.Images {
			if image.Is.Has(wire.ImageAlive) {
				objects = append(objects, image.Entry)
			}
		}
	}
	return objects
}

func (s *host) CrashFor(downtime time.Duration) {
	defer s.w.take()()
	s.w.restartDaemon(downtime, nil)
}

func (s *host) StopFor(downtime time.Duration, schema *do.Schema) {
	defer s.w.take()()
	s.w.restartDaemon(downtime, s.w.stopDaemon(schema))
}
