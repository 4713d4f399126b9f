package jobs

import (
	"fmt"

	"github.com/otpd/otpd/internal/repository/aicore/storedargs"
)

// encode returns the value of Job.Args.
func encode(args any) (string, error) {
	text, err := storedargs.Encode(args)
	if err == nil && len(text) > maxArgs {
		err = fmt.Errorf("%d bytes", len(text))
	}
	if err == nil {
		err = storedargs.CheckWhole(args, string(text))
	}
	if err != nil {
		return "", fmt.Errorf("%w: %w", ErrArgs, err)
	}
	return string(text), nil
}

// decode reads the value of Job.Args, which another release may have written.
func decode[A any](stored string) (args A, err error) {
	if err := (storedargs.Reader{Of: "job"}).Decode(stored, &args); err != nil {
		return args, fmt.Errorf("%w: %w", ErrArgs, err)
	}
	return args, nil
}
