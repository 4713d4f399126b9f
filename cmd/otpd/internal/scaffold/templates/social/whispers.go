package main

import (
	"context"
	"errors"
	"slices"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
)

// maxUnread is the size of an inbox at which senders are refused. Whispers that are on their way still arrive.
const maxUnread = 100

// Draft is a whisper as its sender writes it.
type Draft struct {
	To   do.ID
	Text string `do:"minlen=1,max=400"`
}

// Line is a whisper in an inbox. The lines of each inbox are numbered from 1.
type Line struct {
	Number uint32
	From   Person
	Text   string
}

// OnWhisper sends a line to a friend, who need not be online.
func (p *ProfileAI) OnWhisper(ctx context.Context, draft Draft) (none, error) {
	to, err := ai.Load[Profile](ctx, p.game.repo, draft.To)
	if err != nil {
		return none{}, err
	}
	if !slices.Contains(p.Friends, draft.To) {
		return none{}, errors.New("you can whisper only to friends")
	}
	if len(to.Object.Inbox) >= maxUnread {
		return none{}, errors.New("that inbox is full")
	}

	return none{}, to.Object.Deliver.Send(Line{From: p.person(), Text: draft.Text})
}

// OnDeliver changes only db fields, so it also works on the row of a player who is offline.
func (p *ProfileAI) OnDeliver(line Line) {
	if p.blocks(line.From.ID) { // the line was on its way already
		return
	}

	p.Received++
	line.Number = p.Received
	p.Inbox = append(p.Inbox, line)
}

// OnDeliverGone drops a whisper to a player who no longer exists.
func (p *ProfileAI) OnDeliverGone(Line, do.ID) {}

// OnMarkRead removes the lines up to a number, which the client has shown.
func (p *ProfileAI) OnMarkRead(number uint32) (none, error) {
	p.Inbox = slices.DeleteFunc(p.Inbox, func(line Line) bool { return line.Number <= number })
	return none{}, nil
}
