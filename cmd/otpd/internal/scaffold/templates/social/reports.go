package main

import (
	"context"
	"errors"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
)

// reportEvery keeps one player from flooding the moderators.
const reportEvery = time.Minute

// Complaint is a report as a player writes it.
type Complaint struct {
	About do.ID
	Text  string `do:"minlen=1,max=1000"`
}

// Report is only a row. Moderators find the open ones on the console's page Actions.
type Report struct {
	do.Object
	State    string `do:"required,db,index,oneof=open|closed,default=open,operator=moderator"`
	Name     string `do:"required,db,operator=moderator"` // of the reported player
	Text     string `do:"required,db,operator=moderator"`
	Account  do.ID  `do:"required,db,index,operator=moderator"` // deleting that account deletes the report
	Reporter do.ID  `do:"required,db,operator=support"`
	Outcome  string `do:"required,db,operator=moderator"`

	Close do.Message[Verdict] `do:"operator=moderator"`
}

// Verdict is the form of the console's button Close.
type Verdict struct {
	Finding  string `do:"oneof=upheld|dismissed"`
	Note     string `do:"max=200"`
	Operator string // set by otpd
}

// ReportAI handles what moderators do with a Report.
type ReportAI struct{ Report }

// OnReport puts a complaint into the moderators' queue.
func (p *ProfileAI) OnReport(ctx context.Context, complaint Complaint) (none, error) {
	other, err := p.loadOther(ctx, complaint.About)
	if err != nil {
		return none{}, err
	}
	now := p.game.repo.Now()
	if now.Before(p.LastReport.Add(reportEvery)) {
		return none{}, errors.New("you have just sent a report: please wait a minute")
	}

	p.LastReport = now
	_, err = ai.Insert(p.game.repo, &Report{
		State: "open", Name: other.Name, Text: complaint.Text, Account: other.Account, Reporter: p.Account,
	})
	return none{}, err
}

// OnClose records a moderator's decision.
func (r *ReportAI) OnClose(v Verdict) error {
	if r.State == "closed" {
		return errors.New("this report is closed already")
	}

	r.State = "closed"
	r.Outcome = v.Finding + " by " + v.Operator + ". " + v.Note
	return nil
}

// OnCloseGone has nothing to undo.
func (*ReportAI) OnCloseGone(Verdict, do.ID) {}
