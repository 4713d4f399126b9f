package commands

import (
	"os"
	"os/user"
	"strings"

	"github.com/otpd/otpd/internal/sys/disk"
	"github.com/otpd/otpd/internal/transport"
)

// becomeOwner lets a command that root has started go on as the owner of a data directory. So the game can use the
// files that it leaves there, and PostgreSQL sees the same user.
func becomeOwner(data string) error {
	owner := disk.Owner(data)
	if os.Geteuid() != 0 || owner == "" {
		return nil
	}

	// The driver of PostgreSQL looks for passwords and certificates in the home directory.
	home := data
	uid, _, _ := strings.Cut(owner, ":")
	if u, err := user.LookupId(uid); err == nil {
		home = u.HomeDir
	}
	if err := os.Setenv("HOME", home); err != nil {
		return err
	}
	return transport.DropPrivileges(owner)
}
