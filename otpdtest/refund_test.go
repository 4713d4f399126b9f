package otpdtest

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
)

// Seer asks an outside service for a fee.
type Seer struct {
	do.Object
	Gold int64                   `do:"required,db,broadcast"`
	Mood int32                   `do:"required,broadcast"`
	Ask  do.Call[string, string] `do:"clsend,max=20"`
}

type SeerAI struct {
	Seer
	repo *ai.Repository
}

func (s *SeerAI) OnAsk(ctx context.Context, question string) (answer string, err error) {
	s.Gold -= 10
	if err := s.Commit(ctx); err != nil {
		return "", err
	}
	if err := s.repo.Offload(ctx, "oracle", func() error { return s.ask(question, &answer) }); err != nil {
		s.Gold += 10
		return "", errors.Join(err, s.Commit(ctx))
	}
	return answer, nil
}

func (*SeerAI) ask(question string, _ *string) error {
	failure := &url.Error{Op: "Get", URL: "https://oracle.example/?key=SECRET&q=" + question, Err: errors.New("EOF")}
	return fmt.Errorf("the oracle is silent: %w", failure)
}

// newSeer returns a world with a seer who has 100 gold, and what dev mode warns of.
func newSeer(t *testing.T) (*World, *SeerAI, fmt.Stringer) {
	r := do.NewRegistry()
	require.NoError(t, errors.Join(r.Class(Lumberyard{}), r.Behave(func() *SeerAI { return new(SeerAI) })))
	w := New(t, r, Interests("any"))
	game, log := advised(t, w, "game")

	seer := &SeerAI{Seer: Seer{Gold: 100}, repo: game}
	w.Do(game, func(ctx context.Context) error {
		if err := game.CreateWait(ctx, new(Lumberyard), ai.Place{ID: islandID}); err != nil {
			return err
		}
		_, err := ai.Insert(game, seer)
		return errors.Join(err, game.Create(seer, cell(1)))
	})
	return w, seer, log
}

func TestACommittedRefundStaysAndThePlayerSeesNoURL(t *testing.T) {
	t.Parallel()
	w, seer, log := newSeer(t)
	ann := w.Client("ann", w.LetIn, func(ctx context.Context, c *client.Repository) error {
		view, err := c.AddInterest(islandID, 1)
		if err != nil {
			return err
		}
		return view.Wait(ctx)
	})

	_, err := Call(ann, &client.Find[Seer](ann, seer.ID()).Ask, "rain")
	require.ErrorContains(t, err, "the oracle is silent: internal error")
	require.NotContains(t, err.Error(), "SECRET")
	require.EqualValues(t, 100, seer.Gold)
	require.Empty(t, log.String())
}

func TestARefundThatIsUndoneGetsAdvice(t *testing.T) {
	t.Parallel()
	type step = func(ctx context.Context, s *SeerAI) error
	committedFee := func(ctx context.Context, s *SeerAI) error {
		s.Gold -= 10
		return s.Commit(ctx)
	}
	transactedFee := func(ctx context.Context, s *SeerAI) error {
		return s.repo.Transact(ctx, func() error { s.Gold -= 10; return nil }, &s.Object)
	}
	refund := func(_ context.Context, s *SeerAI) error {
		s.Gold += 10
		return errPoor
	}
	savedRefund := func(_ context.Context, s *SeerAI) error {
		s.Gold += 10
		return errors.Join(s.Save(), errPoor)
	}
	atomicRefund := func(ctx context.Context, s *SeerAI) error {
		return ai.Atomic(ctx, func(ctx context.Context) error { return refund(ctx, s) })
	}
	otherChange := func(_ context.Context, s *SeerAI) error {
		s.Mood--
		return errPoor
	}

	for name, c := range map[string]struct {
		first, then step
		advice      bool
	}{
		"after Commit":   {committedFee, refund, true},
		"after Transact": {transactedFee, refund, true},
		"with Save":      {committedFee, savedRefund, true},
		"in Atomic":      {committedFee, atomicRefund, true},
		"another field":  {committedFee, otherChange, false},
	} {
		_, seer, log := newSeer(t)
		err := seer.repo.DoWait(t.Context(), func(ctx context.Context) error {
			s := ai.Find[SeerAI](seer.repo, seer.ID())
			if err := c.first(ctx, s); err != nil {
				return err
			}
			return c.then(ctx, s)
		})
		require.ErrorIs(t, err, errPoor, name)
		require.EqualValues(t, 90, seer.Gold, name)

		if c.advice {
			require.Contains(t, log.String(), "undoes its last change of Seer.Gold", name)
			require.Contains(t, log.String(), "#a-refund", name)
		} else {
			require.Empty(t, log.String(), name)
		}
	}
}
