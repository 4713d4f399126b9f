package main

import (
	"cmp"
	"context"
	"errors"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
)

// Letter is a row in the database. It is never in the world.
type Letter struct {
	do.Object
	Recipient do.ID  `do:"required,db,index"`
	Parcel    Parcel `do:"required,db"`
	Account   do.ID  `do:"required,db,index"` // the recipient's: the letter is exported and deleted with it
}

type Parcel struct {
	Name  string `do:"max=16"` // of the recipient when it is posted, and of the sender afterwards
	Text  string `do:"max=200"`
	Goods Goods
}

// OnPost sends a letter. It reads first and changes afterwards: the goods leave the bag and the letter exists, or neither.
func (h *HeroAI) OnPost(ctx context.Context, p Parcel) (none, error) {
	to, err := h.game.named(ctx, p.Name)
	if err != nil {
		return none{}, err
	}
	if n, err := ai.Count[Letter](ctx, h.game.repo, ai.Where("Recipient", "=", to.ID)); err != nil || n >= 50 {
		return none{}, cmp.Or(err, errors.New("that inbox is full"))
	}
	letter, notice := do.New[Letter](), Line{"mail", h.Name, "a letter for " + to.Object.Name}
	letter.Recipient, letter.Account, letter.Parcel = to.ID, to.Object.Account, Parcel{h.Name, p.Text, p.Goods}
	_, err = ai.Insert(h.game.repo, letter)
	return none{}, cmp.Or(err, h.spend(p.Goods), h.game.realm.Hear.SendTo(do.Account(to.Object.Account), notice))
}

func (h *HeroAI) OnInbox(ctx context.Context, _ none) (map[string]Parcel, error) {
	rows, err := ai.Query[Letter](ctx, h.game.repo, "Recipient", h.ID(), 0)
	inbox := map[string]Parcel{}
	for _, row := range rows {
		inbox[row.ID.String()] = row.Object.Parcel
	}
	return inbox, err
}

// OnCollect takes the goods and deletes the letter. Of two calls at once, only one can remove the row.
func (h *HeroAI) OnCollect(ctx context.Context, id do.ID) (none, error) {
	row, err := ai.Load[Letter](ctx, h.game.repo, id)
	if err != nil || row.Object.Recipient != h.ID() {
		return none{}, cmp.Or(err, errors.New("that letter is not for you"))
	}
	h.gain(row.Object.Parcel.Goods)
	return none{}, ai.Remove(h.game.repo, row)
}
