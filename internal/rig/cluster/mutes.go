package cluster

import (
	"encoding/json"
	"math"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/stored/sanctions"
	"github.com/otpd/otpd/wire"
)

// muteOrders returns what tells the agent of a mute that the database's work has changed. In a daemon, the admin server
// reads the mutes for the agents.
func muteOrders(outcome wire.Message) []wire.Message {
	var answer sanctions.Answer
	are, ok := outcome.Body.(*wire.DBSanctionsAre)
	if !ok || json.Unmarshal(are.Answer, &answer) != nil || answer.Muted == nil {
		return nil
	}

	order := &wire.Mute{Player: answer.Muted.Account, Text: sanctions.UnmuteText}
	if terms := answer.Muted.Terms; terms != nil {
		order.Text = terms.MuteText()
		order.Until = math.MaxInt64
		if !terms.Until.IsZero() {
			order.Until = terms.Until.UnixNano()
		}
	}
	return []wire.Message{{To: []do.Channel{do.Control(do.RoleClientAgent)}, From: outcome.From, Body: order}}
}
