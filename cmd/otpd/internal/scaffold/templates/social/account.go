package main

import (
	"errors"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/ai/boards"
	"github.com/otpd/otpd/do"
)

// OnBeforeErase takes a player whose account is deleted out of the clan, and out of the lists of friends.
func (p *ProfileAI) OnBeforeErase() (err error) {
	if !p.Clan.IsZero() {
		err = ai.To[Clan](p.game.repo, p.Clan).Forget.Send(p.ID())
	}
	for _, friend := range p.Friends {
		err = errors.Join(err, ai.To[Profile](p.game.repo, friend).Forget.Send(p.ID()))
	}
	return err
}

// OnAccountRenamed passes a new name on to the profile and the clan.
func (p *ProfileAI) OnAccountRenamed(name string) error {
	p.Name = name
	if p.Clan.IsZero() {
		return nil
	}
	return ai.To[Clan](p.game.repo, p.Clan).Rename.Send(p.person())
}

// OnAccountRenamed changes the name above the avatar, and in this week's contest.
func (a *AvatarAI) OnAccountRenamed(name string) error {
	a.Name = name
	return boards.Named(a.game.repo, week(a.game.repo.Now())).Rename(a.ID(), name)
}

// OnForget ends the friendship with a player who was deleted.
func (p *ProfileAI) OnForget(id do.ID) { p.forget(id) }

// OnForgetGone has nothing to return.
func (*ProfileAI) OnForgetGone(do.ID, do.ID) {}
