package main

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/ai/jobs"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/uberdog/auth"
)

// rows joins a cluster and prints everything that its database has.
func rows(ctx context.Context, url string) error {
	registry, err := classes()
	if err != nil {
		return err
	}
	repo, err := ai.Connect(ctx, ai.Config{URL: url, Registry: registry, Name: "rows", Guest: true})
	if err != nil {
		return err
	}
	running, stop := context.WithCancel(ctx)
	var failed error
	err = repo.Do(func(ctx context.Context) error {
		defer stop()
		failed = errors.Join(
			print[Chest](ctx, repo), print[Avatar](ctx, repo), print[auth.Account](ctx, repo, "Holder"), print[jobs.Job](ctx, repo),
		)
		return nil
	})
	return errors.Join(err, repo.Run(running), failed)
}

// print writes the rows of a class, without fields that change while nobody plays.
func print[T any](ctx context.Context, repo *ai.Repository, without ...string) error {
	for row, err := range ai.List[T](ctx, repo) {
		if err != nil {
			return err
		}
		in, err := do.Bind(row.Object)
		if err != nil {
			return err
		}
		class := in.Object().Class()
		fmt.Print(class.Name(), " ", row.ID)
		for _, f := range class.Fields() {
			if v, ok := in.Saved(f.Number); ok && !contains(without, f.Name) {
				fmt.Print(" ", f.Name, "=", f.Type.Text(v))
			}
		}
		fmt.Println()
	}
	return nil
}

func contains(names []string, name string) bool {
	return slices.Contains(names, name)
}
