package bucket

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/otpd/otpd/internal/sys/disk"
)

// Choose returns the backup that has a name, or for "" the newest. It does not choose between worlds, since the one
// with the newest backup may be the empty world of a server that was started too early.
func (b *Bucket) Choose(ctx context.Context, name string) (Object, error) {
	all, err := b.List(ctx)
	if err != nil {
		return Object{}, err
	}

	named := slices.IndexFunc(all, func(o Object) bool { return o.Name == name })
	switch {
	case len(all) == 0:
		return Object{}, fmt.Errorf("%s has no backups: name the same bucket and prefix as backup_to", b.Location)
	case named >= 0:
		return all[named], nil
	case name != "":
		return Object{}, fmt.Errorf("%s has no backup %s: otpd backup --list shows what it has", b.Location, name)
	case slices.ContainsFunc(all, func(o Object) bool { return o.World != all[0].World }):
		return Object{}, fmt.Errorf("%s has backups of several worlds, so name one. The newest of each:%s",
			b.Location, b.describeWorlds(all))
	}
	return all[0], nil
}

// describeWorlds returns a line for each world, with its newest backup.
func (b *Bucket) describeWorlds(all []Object) string {
	var worlds []string
	backups := map[string][]Object{}
	for _, o := range all {
		if backups[o.World] == nil {
			worlds = append(worlds, o.World)
		}
		backups[o.World] = append(backups[o.World], o)
	}

	var lines strings.Builder
	for _, world := range worlds {
		own := backups[world]
		fmt.Fprintf(&lines, "\n  %s  (%s; backups since %s: %d)",
			b.URL(own[0]), disk.Size(own[0].Size), own[len(own)-1].Time.Format(time.DateOnly), len(own))
	}
	return lines.String()
}
