package receipt

import (
	"crypto/rand"
	"strconv"
	"strings"
	"time"
)

// timeMark precedes the Unix time in a name that was made up. The console makes such names, too.
const timeMark = ".at-"

// NewName makes up a name for an addition that its operator has not named. The name says when it was made, so it is
// known to be unused even after the database has lost its records of earlier names.
func NewName(now time.Time) string {
	return strings.ToLower(rand.Text()[:12]) + timeMark + strconv.FormatInt(now.Unix(), 10)
}

// TimeOf returns when NewName has made a name. It is zero for other names.
func TimeOf(name string) time.Time {
	_, digits, _ := strings.Cut(name, timeMark)
	seconds, err := strconv.ParseInt(digits, 10, 64)
	if err != nil {
		return time.Time{}
	}
	return time.Unix(seconds, 0)
}
