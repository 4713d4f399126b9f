package jobs

import (
	"context"
	"fmt"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/storedargs"
)

// encode returns the value of Job.Args.
func encode(args any) (string, error) {
	text, err := storedargs.Encode(args)
	if err == nil && len(text) > maxArgs {
		err = fmt.Errorf("%d bytes", len(text))
	}
	if err != nil {
		return "", fmt.Errorf("%w: %w", ErrArgs, err)
	}
	return string(text), nil
}

// encodeFor is encode for a job with a name. In dev mode it gives advice if the handler would get other arguments.
func encodeFor(r *ai.Repository, name string, args any) (string, error) {
	text, err := encode(args)
	if err != nil {
		return "", err
	}
	path, changed := storedargs.Changed(args, text)
	if !changed {
		return text, nil
	}

	advice := fmt.Sprintf("the job %q will not get %T%s as it was added, because arguments are stored by "+
		"encoding/json: use exported members with names of their own and concrete types, and embed no id or time",
		name, args, path)

	// Insert has no context of a handler. Do only fails when the repository is closed.
	_ = r.Do(func(ctx context.Context) error {
		repository.AdviseFrom(ctx, advice)
		return nil
	})
	return text, nil
}

// decode reads the value of Job.Args, which another release may have written. warning is not empty if a value was
// dropped that may belong to a renamed member.
func decode[A any](stored string) (args A, warning string, err error) {
	warning, err = storedargs.Reader{Of: "job"}.Decode(stored, &args)
	if err != nil {
		return args, "", fmt.Errorf("%w: %w", ErrArgs, err)
	}
	return args, warning, nil
}
