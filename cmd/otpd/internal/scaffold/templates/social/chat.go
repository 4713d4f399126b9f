package main

import (
	"errors"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
)

// Speech is what an avatar has said aloud.
type Speech struct {
	Avatar do.ID
	Text   string
}

// OnSay tells everybody in the same district or house, except the players who have blocked the speaker.
func (a *AvatarAI) OnSay(text string) (_ none, err error) {
	for _, listener := range ai.In[Avatar](a.game.repo, a.Location().Parent) {
		if profile := ai.Find[Profile](a.game.repo, listener.Profile); profile != nil && !profile.blocks(a.Profile) {
			err = errors.Join(err, listener.Hear.Send(Speech{a.ID(), text}))
		}
	}
	return none{}, err
}
