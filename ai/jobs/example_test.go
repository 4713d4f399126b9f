package jobs_test

import (
	"context"
	"log"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/ai/jobs"
)

// Email is the argument of a job.
type Email struct{ To string }

// The arguments of these examples.
var (
	ctx                context.Context // of a handler
	repo               *ai.Repository
	newStart, midnight time.Time
	owner              string
)

func ExampleMove() {
	was, err := jobs.Move(ctx, repo, "reminder", "raid/7", newStart)
	if err == nil && was != jobs.Waiting {
		log.Print("the reminder may have been sent for the old time")
	}
}

func ExampleRepeat() {
	_, err := jobs.Repeat(ctx, repo, "report", "sales", Email{To: owner}, midnight, 24*time.Hour)
	if err != nil {
		log.Print(err)
	}
}
