package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"strings"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/ai/jobs"
	"github.com/otpd/otpd/do"
)

const (
	price       = 10 // gems
	oracleTries = 3
	oracleTime  = 10 * time.Second
	maxProphecy = 1000 // bytes, as in Hero
	silence     = "The oracle is silent, and returns your gems."
)

// Order is a question that was paid for, and is neither answered nor refunded yet.
type Order struct {
	do.Object
	Hero     do.ID  `do:"required,db"`
	Question string `do:"required,db,max=200"`
	Paid     int64  `do:"required,db"`
}

// OnAsk takes the fee, and stores an order and its job in the same transaction. The answer arrives in Prophecy.
func (h *HeroAI) OnAsk(question string) (struct{}, error) {
	if h.Gems < price {
		return struct{}{}, errors.New("not enough gems")
	}
	h.Gems -= price

	order, err := ai.Insert(h.game.repo, &Order{Hero: h.ID(), Question: question, Paid: price})
	if err != nil {
		return struct{}{}, err
	}
	_, err = jobs.Insert(h.game.repo, "oracle", "", order, time.Time{})
	return struct{}{}, err
}

func (g *game) startOracle() error {
	worker, err := jobs.NewWorker(g.repo, jobs.Config{})
	if err != nil {
		return err
	}

	// The job never gives up, because its later attempts are the refund.
	err = jobs.Handle(worker, "oracle", jobs.Policy{Attempts: math.MaxInt32}, g.consult)
	if err != nil {
		return err
	}
	worker.Start()
	return nil
}

// consult is one attempt to fulfill an order.
func (g *game) consult(ctx context.Context, task jobs.Task, id do.ID) error {
	order, err := ai.Load[Order](ctx, g.repo, id)
	if errors.Is(err, ai.CodeNoObject) {
		return nil // an earlier attempt has settled it
	}
	if err != nil {
		return err
	}

	if task.Attempt > oracleTries {
		return g.settle(ctx, order, silence, order.Object.Paid)
	}

	var prophecy string
	question := order.Object.Question
	err = g.repo.Offload(ctx, "ask the oracle", func() (err error) {
		prophecy, err = g.askOracle(id.String(), question)
		return err
	})
	if err != nil {
		return err
	}
	return g.settle(ctx, order, prophecy, 0)
}

// settle ends an order. Its row can be removed only once, so it is answered or refunded, and never both.
func (g *game) settle(ctx context.Context, order ai.Row[Order], prophecy string, refund int64) error {
	hero, err := ai.Load[Hero](ctx, g.repo, order.Object.Hero)
	if errors.Is(err, ai.CodeNoObject) {
		return ai.Remove(g.repo, order) // the account was deleted
	}
	if err != nil {
		return err
	}

	return g.repo.Transact(ctx, func() error {
		hero.Object.Prophecy = prophecy
		hero.Object.Gems += refund
		return ai.Remove(g.repo, order)
	}, &hero.Object.Object)
}

// askOracle makes the request. The key lets the service recognize a repeat, so that it charges the game only once.
func (g *game) askOracle(key, question string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), oracleTime)
	defer cancel()

	request, err := http.NewRequestWithContext(ctx, http.MethodPost, g.oracleURL, strings.NewReader(question))
	if err != nil {
		return "", err
	}
	request.Header.Set("Idempotency-Key", key)

	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return "", fmt.Errorf("the oracle answers %s", response.Status)
	}

	text, err := io.ReadAll(io.LimitReader(response.Body, maxProphecy))
	return strings.ToValidUTF8(string(text), ""), err
}
