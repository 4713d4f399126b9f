//go:build !unix

package transport

import (
	"errors"
	"fmt"
)

// DropPrivileges fails: this system has no such call.
func DropPrivileges(name string) error {
	return fmt.Errorf("link: become user %q: %w", name, errors.ErrUnsupported)
}
