package clientagent

import "github.com/otpd/otpd/fields"

// sendLastValues sends the latest values that a client may lack of an object that is deleted, so that an arrow gets to
// its point of impact. They go to the stream whatever the budget: nothing repeats them, and a datagram could come after
// the object has left.
func (k *knownObject) sendLastValues() {
	o, c := k.o, &k.t.conn
	if o.class == nil || k.awaited || k.unshown {
		return
	}

	for i := range o.latest {
		lf := &o.latest[i]
		f := o.class.Field(lf.number)
		if f == nil || !f.Keywords.ToldTo(k.relation()) || lf.over || lf.whole || lf.writer == k.t {
			continue
		}

		repeated := !k.owned || f.Keywords.Has(fields.Position) // an owner's other values end with the object
		mayBeLost := repeated && c.lossy && lf.queued && !k.gotOnStream(lf)
		if k.marks&(1<<i) != 0 || k.feedOwes(lf) || mayBeLost {
			c.append(lf.frame, 1)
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
