// Package reports is the queue of players' reports that docs/operations/actions.md shows. The tests of the admin API
// and of the console run it.
package reports

import (
	"errors"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
)

// Report is what a player says about another one. It is only a row.
type Report struct {
	do.Object
	State    string `do:"required,db,index,oneof=open|closed,default=open,operator=moderator"`
	About    do.ID  `do:"required,db,index,operator=moderator"`
	Text     string `do:"required,db,max=500,operator=moderator"`
	Reporter do.ID  `do:"required,db,operator=support"`
	Outcome  string `do:"required,db,operator=moderator"`

	Close do.Message[Verdict] `do:"operator=moderator"`
}

// Verdict is the form of the button Close.
type Verdict struct {
	Finding  string `do:"oneof=upheld|dismissed"`
	Note     string `do:"max=200"`
	Operator string // the daemon sets it
}

type ReportAI struct{ Report }

func (r *ReportAI) OnClose(v Verdict) error {
	if r.State == "closed" {
		return errors.New("this report is closed already")
	}
	if v.Finding == "upheld" && v.Note == "" {
		return errors.New("say in the note what the player has done")
	}
	r.State = "closed"
	r.Outcome = v.Finding + " by " + v.Operator + ". " + v.Note
	return nil
}

func (r *ReportAI) OnCloseGone(Verdict, do.ID) {}

// File stores a report. Call it in the handler of a player's call.
func File(repo *ai.Repository, reporter, about do.ID, text string) error {
	_, err := ai.Insert(repo, &Report{State: "open", About: about, Text: text, Reporter: reporter})
	return err
}

// Register adds the class and its behaviour to a game.
func Register(registry *do.Registry) error {
	return registry.Behave(func() *ReportAI { return new(ReportAI) })
}
