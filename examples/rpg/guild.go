package main

import (
	"context"
	"errors"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/ai/groups"
)

type Line struct {
	Kind string `do:"max=16"` // guild, whisper or mail
	Name string `do:"max=16"` // of the sender; in the call Whisper, of the recipient
	Text string `do:"max=200"`
}

// OnGenerate looks up the guild. A guild is a group of accounts, so it has all heroes of a player.
func (h *HeroAI) OnGenerate(ctx context.Context) error {
	guilds, err := groups.Of(ctx, h.game.repo, h.Account)
	if err != nil {
		return err
	}
	if len(guilds) > 0 {
		h.Guild = guilds[0].Name()
	}
	return nil
}

// OnJoinGuild leaves the present guild, and joins or founds the one with that name. An empty name only leaves.
func (h *HeroAI) OnJoinGuild(ctx context.Context, name string) (none, error) {
	err := groups.Named(h.game.repo, h.Guild).Remove(ctx, h.Account)
	if err != nil && !errors.Is(err, ai.CodeNoObject) {
		return none{}, err
	}
	h.Guild = ""
	if name == "" {
		return none{}, nil
	}

	guild := groups.Named(h.game.repo, name)
	if err := guild.Create(ctx, 0); err != nil && !errors.Is(err, ai.CodeExists) {
		return none{}, err
	}
	if err := guild.Add(ctx, h.Account); err != nil {
		return none{}, err
	}
	h.Guild = name
	return none{}, nil
}

// OnTellGuild sends a line to all members who are online.
func (h *HeroAI) OnTellGuild(ctx context.Context, text string) (none, error) {
	guild := groups.Named(h.game.repo, h.Guild)
	_, err := groups.Send(ctx, guild, &h.game.realm.Hear, Line{Kind: "guild", Name: h.Name, Text: text})
	return none{}, err
}

// closeGuilds deletes the guilds that have been empty for a day.
func (g *game) closeGuilds(ctx context.Context) error {
	_, err := groups.DeleteEmpty(ctx, g.repo, "", 24*time.Hour)
	return err
}
