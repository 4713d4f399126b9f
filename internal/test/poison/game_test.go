package poison

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime/debug"
	"testing"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/ai/jobs"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/server"
)

// These variables make the test binary the game's program.
const (
	faultFile = "POISON_FAULT_FILE" // says what the poison does. Without the file, it is harmless
	carrier   = "POISON_CARRIER"    // "message" or "job"
)

const (
	parcels = 7
	poison  = 3 // the number of one of them
)

func TestMain(m *testing.M) {
	if os.Getenv(carrier) != "" {
		server.Main(game())
	}
	os.Exit(testpg.Main(m))
}

// Locker gets the parcels.
type Locker struct {
	do.Object
	Count  int64 `do:"required,db"`
	Parcel do.Message[int64]
}

type lockerAI struct{ Locker }

func (l *lockerAI) OnParcel(number int64) {
	l.Count++
	unpack(number)
}

func (l *lockerAI) OnParcelGone(int64, do.ID) {}

func unpack(number int64) {
	fault, _ := os.ReadFile(os.Getenv(faultFile))
	if number == poison && len(fault) > 0 {
		fmt.Println("the poison acts")
		switch string(fault) {
		case "hang":
			time.Sleep(time.Hour)
		case "exit":
			os.Exit(3)
		case "overflow":
			debug.SetMaxStack(1 << 20)
			fmt.Println(recurse(1 << 30))
		}
	}
	fmt.Println("unpacked", number)
}

func recurse(depth int) int {
	if depth == 0 {
		return 0
	}
	return recurse(depth-1) + 1
}

func game() server.Game {
	return server.Game{
		Name: "post", Restartable: true, AI: ai.Config{HangTimeout: 2 * time.Second},
		Classes: func(r *do.Registry) error {
			return errors.Join(jobs.Register(r), r.Behave(func() *lockerAI { return new(lockerAI) }))
		},
		Start: startWorker,
		Restore: func(ctx context.Context, repo *ai.Repository) error {
			_, err := jobs.AddAt(ctx, repo, "send", "once", 0, repo.Now())
			return err
		},
	}
}

func startWorker(repo *ai.Repository) error {
	w, err := jobs.NewWorker(repo, jobs.Config{Poll: 100 * time.Millisecond, Lease: 3 * time.Second})
	if err != nil {
		return err
	}
	defer w.Start()

	send := func(context.Context, jobs.Task, int) error { return sendParcels(repo) }
	parcel := func(_ context.Context, _ jobs.Task, number int64) error {
		unpack(number)
		return nil
	}
	return errors.Join(jobs.Handle(w, "send", jobs.Policy{}, send), jobs.Handle(w, "parcel", jobs.Policy{}, parcel))
}

// sendParcels sends all parcels for one moment, which is late enough for a cluster to form.
func sendParcels(repo *ai.Repository) error {
	due := repo.Now().Add(3 * time.Second)
	locker, err := ai.Insert(repo, new(lockerAI))

	for number := int64(0); number < parcels && err == nil; number++ {
		if os.Getenv(carrier) == "job" {
			_, err = jobs.Insert(repo, "parcel", fmt.Sprint(number), number, due)
		} else {
			_, err = ai.To[Locker](repo, locker).Parcel.SendAt(due, number)
		}
	}
	return err
}
