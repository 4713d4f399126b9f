package jobs_test

import (
	"context"
	"log"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/ai/jobs"
)

type Rent struct{ Gold int64 }

// The arguments of these examples.
var (
	ctx              context.Context // of a handler
	repo             *ai.Repository
	newEnd, midnight time.Time
)

func ExampleMove() {
	was, err := jobs.Move(ctx, repo, "auction", "lot/7", newEnd)
	if err == nil && was != jobs.Waiting {
		log.Print("the auction had begun to close")
	}
}

func ExampleRepeat() {
	_, err := jobs.Repeat(ctx, repo, "rent", "inn", Rent{Gold: 5}, midnight, 24*time.Hour)
	if err != nil {
		log.Print(err)
	}
}
