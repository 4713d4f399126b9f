package admin

import (
	"errors"
	"fmt"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/test/reports"
	"github.com/otpd/otpd/internal/test/scenario"
)

func TestActionsOnRows(t *testing.T)        { play(t, "actions") }
func TestActionsOnLiveObjects(t *testing.T) { play(t, "actions_live") }

// Stall has an action of each sort.
type Stall struct {
	do.Object
	Sign    string        `do:"required,db,operator=viewer"`
	Goods   do.Map[int32] `do:"required,db,operator=moderator"`
	Crowd   int32         `do:"required,latest,ownrecv,operator=moderator"`
	Takings int64         `do:"required,db,min=0,operator=support"`
	Motto   string        `do:"required,db,max=8"`
	Notes   string        `do:"db,rowonly,operator=moderator"`

	Repaint do.Call[Paint, string]  `do:"ai,operator=moderator"`
	Fine    do.Call[int64, int64]   `do:"ai,operator=support"`
	Shout   do.Call[string, bool]   `do:"ai,operator=moderator"`
	Burn    do.Call[struct{}, bool] `do:"ai"`
	Stock   do.Message[string]      `do:"operator=moderator"`
	Whisper do.Message[string]      `do:"operator=moderator"`
	Take    do.Message[Everything]  `do:"operator=moderator"`
	Pay     do.Message[int64]
}

// Paint is the argument of Stall.Repaint.
type Paint struct {
	Text     string
	Operator string `do:"minlen=1"`
}

// Everything has each type whose JSON differs between operators and stored messages.
type Everything struct {
	Large  int64 `json:"other_name"`
	Bytes  []byte
	When   time.Time
	Long   time.Duration
	ID     do.ID
	Nobody do.ID
	Angle  float32 `do:"as=int16,scale=10"`
	Lists  map[string][]uint64
}

type StallAI struct{ Stall }

func (s *StallAI) OnRepaint(p Paint) (string, error) {
	if p.Text == "" {
		return "", errors.New("a stall needs a sign")
	}
	time.Sleep(beat / 10) // so that actions overlap
	s.Sign = p.Text
	return "painted by " + p.Operator, nil
}

// OnShout and OnWhisper fail by an error that the game has not written, and that quotes a private value.
func (s *StallAI) OnShout(string) (bool, error) { return false, s.OnWhisper("") }

func (s *StallAI) OnWhisper(string) error {
	_, err := time.Parse(time.Kitchen, s.Motto)
	return err
}

func (s *StallAI) OnStock(item string) {
	s.Goods.Set(item, s.Goods.Get(item)+1)
}

func (s *StallAI) OnTake(e Everything) error {
	e.When = e.When.UTC()
	return fmt.Errorf("got %v", e)
}

func (*StallAI) OnStockGone(string, do.ID)    {}
func (*StallAI) OnWhisperGone(string, do.ID)  {}
func (*StallAI) OnTakeGone(Everything, do.ID) {}

func registerMarket(r *do.Registry) error {
	return errors.Join(reports.Register(r), r.Behave(func() *StallAI { return new(StallAI) }))
}

// registerClosedMarket registers a release that takes some rights back.
func registerClosedMarket(r *do.Registry) error {
	type Report struct {
		do.Object
		State    string `do:"required,db,index,oneof=open|closed,default=open"`
		About    do.ID  `do:"required,db,index,operator=moderator"`
		Text     string `do:"required,db,max=500,secret"`
		Reporter do.ID  `do:"required,db"`
		Outcome  string `do:"required,db"`

		Close do.Message[reports.Verdict] `do:"operator=developer"`
	}
	return r.Class(Report{})
}

// race sends one action to two daemons at once, and prints both answers.
func (w *world) race(c *scenario.Command) {
	url := "http://127.0.0.1:7180" + api.Prefix + "/objects/" + w.names.ID(c.Word(0)).String() + "/calls"
	answers := make([]string, 2)

	var both sync.WaitGroup
	for i, name := range []string{"first", "second"} {
		both.Go(func() {
			r, answer := httptest.NewRequest("POST", url, strings.NewReader(c.Word(1))), httptest.NewRecorder()
			r.RemoteAddr = "127.0.0.1:4000"
			r.Header.Set("Authorization", "Bearer "+loginPrefix+"moderator")
			w.daemons[name].ServeHTTP(answer, r)
			answers[i] = fmt.Sprint(answer.Code, " ", strings.TrimSpace(answer.Body.String()))
		})
	}
	w.relay.during(both.Wait)

	slices.Sort(answers)
	w.say("%s", strings.Join(answers, "\n"))
}

// deploy starts one of games, after the scenario has stopped the one before it.
func (w *world) deploy(c *scenario.Command) error {
	registry := do.NewRegistry()
	require.NoError(w.t, games[c.Word(0)](registry))
	w.startGame(registry, false)
	w.learnSchema()
	w.relay.during(func() { time.Sleep(2 * RequestTime) }) // for the daemons that follow a message
	return nil
}
