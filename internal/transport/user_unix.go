//go:build unix

package transport

import (
	"errors"
	"fmt"
	"os"
	"os/user"
	"strconv"
	"strings"
	"syscall"
)

// DropPrivileges makes the whole process run as another user, for good: see the public package.
func DropPrivileges(name string) error {
	uid, groups, err := lookUpUser(name)
	switch {
	case err != nil:
	case os.Getuid() == uid && os.Geteuid() == uid:
	case os.Geteuid() != 0:
		err = fmt.Errorf("only root can change its user, and this process runs as %d: %w", os.Geteuid(), os.ErrPermission)
	default:
		// The user comes last, because the others need root.
		if err = errors.Join(syscall.Setgroups(groups), syscall.Setgid(groups[0])); err == nil {
			err = syscall.Setuid(uid)
		}
	}
	if err != nil {
		return fmt.Errorf("link: become user %q: %w", name, err)
	}
	return nil
}

// lookUpUser returns the id and the groups of a user, the primary one first.
func lookUpUser(name string) (uid int, groups []int, err error) {
	ids := strings.SplitN(name, ":", 2)
	if len(ids) == 1 {
		u, err := user.Lookup(name)
		if _, notNumber := strconv.Atoi(name); err != nil && notNumber == nil {
			u, err = user.LookupId(name)
		}
		if err != nil {
			return 0, nil, fmt.Errorf("%w: create it, or write UID:GID", err)
		}
		others, err := u.GroupIds()
		if err != nil {
			return 0, nil, err
		}
		ids = append([]string{u.Uid, u.Gid}, others...)
	}
	var numbers []int
	for _, id := range ids {
		n, err := strconv.ParseUint(id, 10, 31) // -1 would mean "no change"
		if err != nil {
			return 0, nil, errors.New("want a name, a number, or two numbers as UID:GID")
		}
		numbers = append(numbers, int(n))
	}
	return numbers[0], numbers[1:], nil
}
