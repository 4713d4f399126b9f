package jobs_test

import (
	"context"
	"math/big"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai/jobs"
	"github.com/otpd/otpd/do"
)

func TestArgumentsThatWouldChangeGetAdvice(t *testing.T) {
	type tip struct {
		do.ID
		Word string
	}
	type private struct{ word string }
	type fine struct {
		At    time.Time
		Sum   *big.Int
		Items []string `json:",omitempty"`
	}

	for _, c := range []struct {
		args    any
		advised string
	}{
		{tip{Word: "swordfish"}, "jobs_test.tip.Word"},
		{map[string]*private{"swordfish": {word: "swordfish"}}, "private[].word"},
		{fine{time.Now(), big.NewInt(5), []string{}}, ""},
		{nil, ""},
	} {
		w := newTown(t, nil)
		w.Do(w.repo, func(ctx context.Context) error {
			if _, err := jobs.Schedule(ctx, w.repo, "scheduled", "", c.args, w.repo.Now()); err != nil {
				return err
			}
			_, err := jobs.Insert(w.repo, "inserted", "", c.args, time.Time{})
			return err
		})
		w.Advance(time.Second)

		log := w.warnings.String()
		if c.advised == "" {
			require.Empty(t, log)
			continue
		}
		require.Regexp(t, `(?s)scheduled.*inserted`, log)
		require.Contains(t, log, c.advised)
		require.NotContains(t, log, "swordfish")
	}
}
