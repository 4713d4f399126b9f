package jobs

import (
	"fmt"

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

// decode reads the value of Job.Args, which another release may have written. warning is not empty if a value was
// dropped that may belong to a renamed member.
func decode[A any](stored string) (args A, warning string, err error) {
	warning, err = storedargs.Reader{Of: "job"}.Decode(stored, &args)
	if err != nil {
		return args, "", fmt.Errorf("%w: %w", ErrArgs, err)
	}
	return args, warning, nil
}
