package main

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"net/http"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
)

// payment is what the provider sends. The game has named the hero at the checkout.
type payment struct {
	ID   string `json:"id"`
	Hero do.ID  `json:"hero"`
	Gems int64  `json:"gems"`
}

// Receipt records that a payment was credited.
type Receipt struct {
	do.Object
	Payment string `do:"required,db,unique,max=255"`
	Hero    do.ID  `do:"required,db,index"`
}

// servePayment is the provider's webhook. The provider repeats it until the status is 200.
func (g *game) servePayment(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil || !hmac.Equal([]byte(r.Header.Get("X-Signature")), sign(g.secret, body)) {
		http.Error(w, "wrong signature", http.StatusUnauthorized)
		return
	}

	var p payment
	err = json.Unmarshal(body, &p)
	if err != nil || p.ID == "" || len(p.ID) > 255 || p.Hero.IsZero() || p.Gems <= 0 {
		http.Error(w, "malformed payment", http.StatusBadRequest)
		return
	}

	err = g.repo.DoCommit(r.Context(), func(ctx context.Context) error { return g.credit(ctx, p) })
	if err != nil {
		slog.Warn("a payment is not confirmed", "payment", p.ID, "hero", p.Hero, "err", err)
		http.Error(w, "try again", http.StatusServiceUnavailable)
	}
}

// sign returns the HMAC of a body, in hex.
func sign(secret, body []byte) []byte {
	mac := hmac.New(sha256.New, secret)
	mac.Write(body)
	return hex.AppendEncode(nil, mac.Sum(nil))
}

// credit gives a hero the gems of a payment, unless that was done before.
func (g *game) credit(ctx context.Context, p payment) error {
	hero, err := ai.Load[Hero](ctx, g.repo, p.Hero)
	if err != nil {
		return err
	}

	err = g.repo.Transact(ctx, func() error {
		hero.Object.Gems += p.Gems
		_, err := ai.Insert(g.repo, &Receipt{Payment: p.ID, Hero: p.Hero})
		return err
	}, &hero.Object.Object)
	if errors.Is(err, ai.CodeUnique) {
		return nil // a repeat
	}
	return err
}
