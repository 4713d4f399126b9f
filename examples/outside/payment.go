package main

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"io"
	"net/http"

	"github.com/otpd/otpd/do"
)

// payment is what the shop sends. The game has named the hero at the checkout.
type payment struct {
	ID   string `json:"id"` // of the order, not of one delivery
	Hero do.ID  `json:"hero"`
	Gems int64  `json:"gems"`
}

// servePayment is the webhook of a shop of your own, which repeats it until the status is 200.
func (g *game) servePayment(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil || len(g.secret) == 0 || !hmac.Equal([]byte(r.Header.Get("X-Signature")), sign(g.secret, body)) {
		http.Error(w, "wrong signature", http.StatusUnauthorized)
		return
	}

	var p payment
	err = json.Unmarshal(body, &p)
	if err != nil || p.ID == "" || len(p.ID) > 255 || p.Hero.IsZero() || p.Gems <= 0 {
		http.Error(w, "malformed payment", http.StatusBadRequest)
		return
	}

	if p.Hero.IsWellKnown() { // a bug of the shop, and not a deleted account
		http.Error(w, "that id cannot be a hero's", http.StatusServiceUnavailable)
		return
	}

	g.confirmOrder(w, r, &Receipt{Payment: p.ID, Hero: p.Hero, State: OrderState{Gems: p.Gems}})
}

// sign returns the HMAC of a body, in hex.
func sign(secret, body []byte) []byte {
	mac := hmac.New(sha256.New, secret)
	mac.Write(body)
	return hex.AppendEncode(nil, mac.Sum(nil))
}
