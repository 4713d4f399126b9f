package clientagent

import (
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// sendLastValues sends the latest values that a client may lack of an object that is deleted, so that an arrow gets to
// its point of impact. They go to the stream whatever the budget: nothing repeats them, and a datagram could come after
// the object has left.
func (k *knownObject) sendLastValues() {
	o, c := k.o, &k.t.conn
	if o.class == nil || k.awaited || k.unshown || c.paused {
		return
	}

	for i := range o.latest {
		lf := &o.latest[i]
		f := o.class.Field(lf.number)
		if f == nil || !f.Keywords.ToldTo(k.relation()) || lf.over || lf.whole || lf.writer == k.t {
			continue
		}

		owed := k.marks&(1<<i) != 0 || k.feedOwes(lf)
		mayBeLost := c.lossy && lf.queued && !k.gotOnStream(lf)
		switch {
		case f.Keywords.Any(fields.Position|fields.Predicted) && (owed || mayBeLost):
			c.append(lf.frame, 1)
		case owed && k.streamed&(1<<i) == 0: // other fields are not repeated, so they need no serial
			c.send(&wire.ClientUpdate{Alias: o.alias, Field: lf.number, Value: lf.frame[lf.head:]})
		}
	}
}

// sendLastValuesAt does that for the objects at a place whose parent is deleted.
func (t *session) sendLastValuesAt(p *place) {
	for _, o := range p.objects {
		if k := t.known.get(o.alias); k != nil && k.view >= 0 {
			k.sendLastValues()
		}
	}
}
