package main

import (
	"context"
	"errors"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/uberdog/auth"
)

// Letter is a row in the database. It is never in the world.
type Letter struct {
	do.Object
	Recipient do.ID  `do:"required,db,index"`
	Parcel    Parcel `do:"required,db,ledger"`
	Account   do.ID  `do:"required,db,index"` // the recipient's: the letter is exported and deleted with it
}

type Parcel struct {
	Name  string `do:"max=16"` // of the recipient when it is posted, and of the sender afterwards
	Text  string `do:"max=200"`
	Goods Goods
}

const maxLetters = 50 // in one inbox

// OnPost sends a letter. It reads first and changes afterwards, so the goods leave the bag and the letter exists, or
// neither happens.
func (h *HeroAI) OnPost(ctx context.Context, p Parcel) (none, error) {
	to, err := h.game.named(ctx, p.Name)
	if err != nil {
		return none{}, err
	}
	waiting, err := ai.Count[Letter](ctx, h.game.repo, ai.Where("Recipient", "=", to.ID))
	if err != nil {
		return none{}, err
	}
	if waiting >= maxLetters {
		return none{}, errors.New("that inbox is full")
	}

	// Nothing below waits, so it is one transaction.
	if err := h.spend(p.Goods); err != nil {
		return none{}, err
	}
	letter := do.New[Letter]()
	letter.Recipient = to.ID
	letter.Account = to.Object.Account
	letter.Parcel = Parcel{Name: h.Name, Text: p.Text, Goods: p.Goods}
	if _, err := ai.Insert(h.game.repo, letter); err != nil {
		return none{}, err
	}

	notice := Line{Kind: "mail", Name: h.Name, Text: "a letter for " + to.Object.Name}
	return none{}, h.game.realm.Hear.SendTo(do.Account(to.Object.Account), notice)
}

// OnInbox returns the hero's letters by their ids.
func (h *HeroAI) OnInbox(ctx context.Context, _ none) (map[string]Parcel, error) {
	rows, err := ai.Query[Letter](ctx, h.game.repo, "Recipient", h.ID(), 0)
	if err != nil {
		return nil, err
	}

	inbox := map[string]Parcel{}
	for _, row := range rows {
		inbox[row.ID.String()] = row.Object.Parcel
	}
	return inbox, nil
}

// OnCollect takes the goods and deletes the letter. Of two calls at once, only one can remove the row.
func (h *HeroAI) OnCollect(ctx context.Context, id do.ID) (none, error) {
	row, err := ai.Load[Letter](ctx, h.game.repo, id)
	if err != nil {
		return none{}, err
	}
	if row.Object.Recipient != h.ID() {
		return none{}, errors.New("that letter is not for you")
	}

	h.gain(row.Object.Parcel.Goods)
	return none{}, ai.Remove(h.game.repo, row)
}

// withLetters adds the heroes' letters to what is exported and deleted with an account. Letter.Account does not find
// those that are older than that field.
func (g *game) withLetters(ctx context.Context, _ auth.Identity, rows []do.ID) ([]do.ID, error) {
	all := rows
	for _, id := range rows {
		letters, err := ai.Query[Letter](ctx, g.repo, "Recipient", id, 0)
		if err != nil {
			return nil, err
		}
		for _, l := range letters {
			all = append(all, l.ID)
		}
	}
	return all, nil
}
