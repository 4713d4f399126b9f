package economy

import (
	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
)

// Guild is a row with a treasury. It may be disbanded while a deposit is on its way.
type Guild struct {
	do.Object
	Gold    int64 `do:"required,db"`
	Deposit do.Message[int64]
}

// GuildAI is a Guild in an AI process.
type GuildAI struct {
	Guild
	*Game
}

// OnDeposit fills the treasury.
func (g *GuildAI) OnDeposit(gold int64) { g.Gold += gold }

// OnDepositGone gives the gold back.
func (g *GuildAI) OnDepositGone(gold int64, sender do.ID) error {
	return ai.To[Hero](g.repo, sender).Pay.Send(gold)
}
