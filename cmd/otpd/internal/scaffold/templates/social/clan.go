package main

import (
	"context"
	"errors"
	"slices"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
)

const (
	maxMembers = 50
	maxPosts   = 20
)

// Clan is on no map. Its members see it by their field Clan, which also keeps it in memory.
type Clan struct {
	do.Object `do:"persistent"`
	Name      string   `do:"required,db,broadcast,unique,nocase,nolookalike,minlen=1,max=48"`
	Members   []Person `do:"required,db,broadcast"` // the first one leads
	Posts     []Post   `do:"required,db,broadcast"`
	Forget    do.Message[do.ID]
	Rename    do.Message[Person]
}

// Post is a line of a clan's chat.
type Post struct {
	Author do.ID
	Text   string
}

// ClanAI hears of the members who are deleted or renamed.
type ClanAI struct{ Clan }

// OnFound makes a clan. The database refuses a name that is taken.
func (p *ProfileAI) OnFound(name string) (none, error) {
	if !p.Clan.IsZero() {
		return none{}, errors.New("leave your clan first")
	}

	clan := &ClanAI{Clan{Name: name, Members: []Person{p.person()}}}
	err := p.game.repo.Create(clan, do.Location{})
	p.Clan = clan.ID()
	return none{}, err
}

// OnJoin adds the player to a clan, which may have no member online.
func (p *ProfileAI) OnJoin(ctx context.Context, name string) (none, error) {
	rows, err := ai.Query[Clan](ctx, p.game.repo, "Name", name, 1)
	if err != nil {
		return none{}, err
	}
	if len(rows) == 0 {
		return none{}, errors.New("no clan has that name")
	}

	clan, err := ai.Open[Clan](ctx, p.game.repo, rows[0].ID)
	switch {
	case err != nil:
		return none{}, err
	case !p.Clan.IsZero():
		return none{}, errors.New("leave your clan first")
	case len(clan.Members) >= maxMembers:
		return none{}, errors.New("that clan is full")
	}

	clan.Members = append(clan.Members, p.person())
	p.Clan = clan.ID()
	return none{}, nil
}

// OnLeave takes the player out of the clan.
func (p *ProfileAI) OnLeave(ctx context.Context, _ none) (none, error) {
	clan, err := p.openClan(ctx)
	if err != nil {
		return none{}, err
	}

	p.Clan = do.ID{}
	return none{}, clan.OnForget(p.ID())
}

// OnPost adds a line to the clan's chat.
func (p *ProfileAI) OnPost(ctx context.Context, text string) (none, error) {
	clan, err := p.openClan(ctx)
	if err != nil {
		return none{}, err
	}

	clan.Posts = append(clan.Posts[max(0, len(clan.Posts)+1-maxPosts):], Post{p.ID(), text})
	return none{}, nil
}

func (p *ProfileAI) openClan(ctx context.Context) (*ClanAI, error) {
	if p.Clan.IsZero() {
		return nil, errors.New("you are in no clan")
	}

	clan, err := ai.Open[ClanAI](ctx, p.game.repo, p.Clan)
	if err == nil && clan.ID() != p.Clan { // Open may have waited
		return nil, errors.New("you have left that clan")
	}
	return clan, err
}

// OnForget removes a member, and ends the clan with its last one.
func (c *ClanAI) OnForget(id do.ID) error {
	c.Members = slices.DeleteFunc(c.Members, func(m Person) bool { return m.ID == id })
	c.Posts = slices.DeleteFunc(c.Posts, func(p Post) bool { return p.Author == id })
	if len(c.Members) == 0 {
		return c.Delete()
	}
	return nil
}

// OnRename gives a member another name.
func (c *ClanAI) OnRename(renamed Person) {
	if i := slices.IndexFunc(c.Members, func(m Person) bool { return m.ID == renamed.ID }); i >= 0 {
		c.Members[i] = renamed
	}
}

// OnForgetGone has nothing to return.
func (*ClanAI) OnForgetGone(do.ID, do.ID) {}

// OnRenameGone has nothing to return.
func (*ClanAI) OnRenameGone(Person, do.ID) {}
