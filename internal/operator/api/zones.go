package api

import (
	"time"

	"github.com/otpd/otpd/do"
)

// TendingTime is how long a request about stored zones may take. A page of full zones has millions of rows.
const TendingTime = 10 * time.Minute

// StoredZones is a page of the zones of a paged parent that have something in the database.
type StoredZones struct {
	Zones []StoredZone `json:"zones"`
	Next  string       `json:"next,omitempty"` // the parameter after for the next page; empty on the last one
	Note  string       `json:"note,omitempty"` // why there are none, if the parent is not paged
}

// StoredZone is one of these.
type StoredZone struct {
	Zone      do.Zone `json:"zone"`
	Things    int     `json:"things"` // persistent objects that are loaded with it, at any depth
	Generated bool    `json:"generated"`
	Changed   bool    `json:"changed"` // since it was generated, or that is not known
	Phase     string  `json:"phase"`
}

// TendRequest asks to reset or to prune zones.
type TendRequest struct {
	Zones  []do.Zone `json:"zones,omitempty"` // at most 64. Without any, a pruning takes the next page of stored zones
	After  string    `json:"after,omitempty"` // Next of the page before
	DryRun bool      `json:"dry_run,omitempty"`
}

// TendedZones says what was done to some zones, or what would be.
type TendedZones struct {
	Zones  []TendedZone `json:"zones"`
	Next   string       `json:"next,omitempty"`
	DryRun bool         `json:"dry_run,omitempty"`
}

// TendedZone is one of these.
type TendedZone struct {
	Zone    do.Zone `json:"zone"`
	Spared  string  `json:"spared,omitempty"` // held, changed, messages, busy, large or empty. None: it was reset
	Removed int     `json:"removed"`          // things
	Kept    int     `json:"kept"`             // things that stay because of an account
}
