package accounts

import (
	"log/slog"
	"time"

	"github.com/otpd/otpd/internal/sys/throttle"
)

const (
	maxAuthenticating = 64          // how many tickets of one issuer are checked at once
	maxLearnedIssuers = 16          // since an Authenticator may accept any issuer that a client invents
	refusalInterval   = time.Minute // between two warnings about one issuer's tickets
)

// issuerQueues gives each issuer its own queue, so that a silent provider holds up no other. Its owner is the loop.
//
// Clients choose a ticket's Issuer, so it has a queue only if [Issuers] lists it, or the Authenticator has accepted it.
type issuerQueues struct {
	known    map[string]*issuerQueue
	others   *issuerQueue
	newQueue func() *workQueue
	accepted map[string]bool // the issuers of the subjects so far
}

// issuerQueue is where the tickets of an issuer wait.
type issuerQueue struct {
	work   *workQueue
	warned throttle.Limiter // of a refused ticket
}

func newIssuerQueues(a Authenticator, newQueue func() *workQueue) *issuerQueues {
	q := &issuerQueues{known: make(map[string]*issuerQueue), others: &issuerQueue{work: newQueue()}, newQueue: newQueue}

	listed, _ := a.(Issuers)
	for issuer := range listed {
		q.known[issuer] = &issuerQueue{work: newQueue()}
	}
	return q
}

func (q *issuerQueues) of(issuer string) *issuerQueue {
	if queue := q.known[issuer]; queue != nil {
		return queue
	}
	return q.others
}

// learn adds a queue for an issuer that the Authenticator has confirmed.
func (q *issuerQueues) learn(issuer string) {
	if q.known[issuer] == nil && len(q.known) < maxLearnedIssuers {
		q.known[issuer] = &issuerQueue{work: q.newQueue()}
	}
}

// noteRefusal returns the level at which to log a refused ticket. A wrong setting refuses all players, so it has to
// show. But anybody can send wrong tickets, so they must not fill the log.
func (q *issuerQueue) noteRefusal(now time.Time) slog.Level {
	if q.warned.Allow(now, refusalInterval) {
		return slog.LevelWarn
	}
	return slog.LevelDebug
}
