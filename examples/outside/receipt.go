package main

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"maps"
	"net/http"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
)

// Receipt is all that the provider has told about an order. It has no field Account, so it outlasts the account.
// Exports of the account find it by the names Receipt and Payment.
type Receipt struct {
	do.Object
	Payment string     `do:"required,db,unique,max=255"` // the provider's id of the order
	Hero    do.ID      `do:"required,db,index"`          // zero until the order is paid
	State   OrderState `do:"required,db"`                // one field, so that simultaneous events conflict
}

// OrderState only grows, so events may arrive in any order and any number of times.
type OrderState struct {
	Gems     int64           // that were paid for
	Charged  int64           // in cents; known from the first refund on
	Refunded int64           // in cents, all refunds together
	Disputes map[string]bool // chargebacks by id; true once you have won
}

// worth returns how many gems the player may keep.
func (s OrderState) worth() int64 {
	for _, won := range s.Disputes {
		if !won {
			return 0
		}
	}
	if s.Charged > 0 {
		return s.Gems * max(0, s.Charged-s.Refunded) / s.Charged
	}
	return s.Gems
}

// merge adds what one event tells. Only the first payment counts.
func (r *Receipt) merge(event *Receipt) {
	if r.Hero.IsZero() {
		r.Hero = event.Hero
		r.State.Gems = cmp.Or(event.State.Gems, r.State.Gems)
	}
	r.State.Charged = max(r.State.Charged, event.State.Charged)
	r.State.Refunded = max(r.State.Refunded, event.State.Refunded)

	disputes := map[string]bool{}
	maps.Copy(disputes, r.State.Disputes)
	for id, won := range event.State.Disputes {
		disputes[id] = disputes[id] || won
	}
	r.State.Disputes = disputes
}

// confirmOrder answers a webhook: with 200 once its event is on disk, or else with 503, so that it is repeated.
func (g *game) confirmOrder(w http.ResponseWriter, r *http.Request, event *Receipt) {
	var err error
	for range 5 { // a provider may take an hour to repeat, so a lost race is retried here
		err = g.repo.DoWait(r.Context(), func(ctx context.Context) error { return g.updateOrder(ctx, event) })
		if !errors.Is(err, ai.CodeUnique) && !errors.Is(err, ai.CodeConflict) {
			break
		}
	}

	if err != nil {
		slog.Warn("a payment is not confirmed", "payment", event.Payment, "err", err)
		http.Error(w, "try again", http.StatusServiceUnavailable)
	}
}

// updateOrder changes a receipt and the buyer's gems in one transaction.
func (g *game) updateOrder(ctx context.Context, event *Receipt) error {
	rows, err := ai.Query[Receipt](ctx, g.repo, "Payment", event.Payment, 1)
	if err != nil {
		return err
	}

	var objects []*do.Object
	receipt := new(Receipt)
	if len(rows) > 0 {
		receipt = rows[0].Object
		objects = append(objects, &receipt.Object)
	}

	buyer, err := g.loadBuyer(ctx, cmp.Or(receipt.Hero, event.Hero))
	if err != nil {
		return err
	}
	if buyer != nil {
		objects = append(objects, &buyer.Object)
	}

	update := func() error {
		if len(rows) == 0 {
			receipt = &Receipt{Payment: event.Payment} // afresh, since Transact may call update again
		}

		before := receipt.State.worth()
		receipt.merge(event)
		if buyer != nil {
			buyer.Gems += receipt.State.worth() - before
		}

		if len(rows) > 0 {
			return nil
		}
		_, err := ai.Insert(g.repo, receipt)
		return err
	}

	if len(objects) == 0 {
		err = update() // it only inserts
	} else {
		err = g.repo.Transact(ctx, update, objects...)
	}
	if errors.Is(err, ai.ErrUnchanged) {
		return nil // a repeat
	}
	if err == nil && buyer == nil && event.State.Gems > 0 {
		slog.Error("a payment is for no player: refund it", "payment", event.Payment, "do", event.Hero)
	}
	return err
}

// loadBuyer returns nil if there is no such player, which no repeat of the webhook would change.
func (g *game) loadBuyer(ctx context.Context, id do.ID) (*Hero, error) {
	if id.IsZero() {
		return nil, nil
	}

	row, err := ai.Load[Hero](ctx, g.repo, id)
	if errors.Is(err, ai.CodeNoObject) || errors.Is(err, ai.CodeNoClass) {
		return nil, nil
	}
	return row.Object, err
}
