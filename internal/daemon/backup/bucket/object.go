package bucket

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/otpd/otpd/internal/daemon/backup"
)

const (
	extension  = ".backup.age"
	timeLayout = "20060102-150405"
)

// Object is a backup in a bucket.
type Object struct {
	Name    string    `json:"name"`  // without the prefix
	World   string    `json:"world"` // the end of its id
	Time    time.Time `json:"time"`
	Regular bool      `json:"regular"`
	Size    int64     `json:"size"`
}

var (
	objectName   = regexp.MustCompile(`^(\d{8}-\d{6})-([0-9a-f]{8})(-auto|_[\w.-]*)?\.backup\.age$`)
	unsafeInName = regexp.MustCompile(`[^\w.-]`)
)

// parseObject reports false for a name that otpd has not given.
func parseObject(name string) (Object, bool) {
	parts := objectName.FindStringSubmatch(name)
	if parts == nil {
		return Object{}, false
	}

	made, err := time.Parse(timeLayout, parts[1])
	return Object{Name: name, World: parts[2], Time: made, Regular: parts[3] == "-auto"}, err == nil
}

// objectOf returns the object that a backup becomes.
func objectOf(e backup.Entry) Object {
	o := Object{World: backup.ShortWorld(e.World), Time: e.Time.UTC().Truncate(time.Second), Regular: e.IsAutomatic()}
	o.Name = o.Time.Format(timeLayout) + "-" + o.World

	file := strings.TrimSuffix(filepath.Base(e.Path), ".backup")
	switch label := strings.TrimPrefix(file, o.Name); {
	case o.Regular:
		o.Name += "-auto"
	case label != "":
		o.Name += "_" + unsafeInName.ReplaceAllString(strings.TrimPrefix(label, "_"), "-")
	}

	o.Name += extension
	return o
}

func (o Object) made() time.Time { return o.Time }

func sortNewestFirst(objects []Object) {
	slices.SortFunc(objects, func(a, b Object) int { return strings.Compare(b.Name, a.Name) })
}
