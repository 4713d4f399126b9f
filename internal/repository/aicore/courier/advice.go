package courier

import (
	"fmt"

	"github.com/otpd/otpd/internal/messagekind"
)

// adviseOfMethod says in dev mode that no process would even try to deliver a message.
func (c *Courier) adviseOfMethod(kind *messagekind.Kind) {
	if !c.repo.Config.Dev || c.since == 0 {
		return
	}
	if q := c.queue(kind.Class); len(q.claims) == 0 && !q.hadPeer && c.repo.Now() > c.since+int64(claimLasts) {
		c.repo.Advise(fmt.Sprintf("the message %s waits, because no running process has a method On%s",
			kind, kind.Name))
	}
}
