//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/otpd/otpd/internal/sys/sleep"
)

// shop is a payment provider. It reports each payment twice at once, and repeats both reports until they are confirmed.
type shop struct {
	cluster *cluster
	web     http.Client
	closing atomic.Bool
	done    chan error

	payments int64 // owned by run
}

func startShop(ctx context.Context, c *cluster) *shop {
	s := &shop{cluster: c, done: make(chan error, 1)}
	s.web = http.Client{Transport: &http.Transport{TLSClientConfig: c.crowd.TLS.Clone()}, Timeout: outage}
	go func() { s.done <- s.run(ctx) }()
	return s
}

// close finishes the payment that is under way, and returns the number of all.
func (s *shop) close() (int64, error) {
	s.closing.Store(true)
	err := <-s.done
	return s.payments, err
}

func (s *shop) run(ctx context.Context) error {
	books := &s.cluster.crowd.Books
	for !s.closing.Load() {
		hero := books.AnyHero()
		path := fmt.Sprintf("/pay/%s/%d", hero, s.payments)
		results := make(chan error)
		for range 2 {
			go func() { results <- await(ctx, func() error { return s.report(ctx, path) }) }()
		}
		if err := errors.Join(<-results, <-results); err != nil {
			return err
		}

		books.Paid(hero)
		s.payments++
		sleep.For(ctx, 100*time.Millisecond)
	}
	return nil
}

// report calls the webhook at any host, as through a load balancer.
func (s *shop) report(ctx context.Context, path string) error {
	h := s.cluster.all[rand.IntN(len(s.cluster.all))]
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, "https://"+h.public+path, nil)
	if err != nil {
		return err
	}
	answer, err := s.web.Do(request)
	if err != nil {
		return err
	}
	defer answer.Body.Close()

	if answer.StatusCode != http.StatusOK {
		return fmt.Errorf("POST %s: %s", path, answer.Status)
	}
	return nil
}
