package clientagent

import (
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/rules/serials"
	"github.com/otpd/otpd/wire"
)

// followSerial handles the Update without fields by which a State tells an object's serial. Clients that may have heard
// nothing of a latest field for long get the entry again, whose serial counts for all fields, even for unset ones.
func (vs *views) followSerial(u *wire.Update) {
	o := vs.objects.byID[u.DO]
	if o == nil || o.class == nil || u.Version != o.version {
		return
	}

	for i := range o.latest {
		o.latest[i].serial = serials.Follow(o.latest[i].serial, u.Serial)
	}
	if o.allKeepUpWith(u.Serial) {
		return
	}

	if len(o.viewers) > 0 {
		vs.objects.ask(o)
	}
	vs.askOwner(o)
}

// allKeepUpWith reports whether each client has lately been sent a value of every latest field that it can hear.
func (o *object) allKeepUpWith(serial uint16) bool {
	if o.owner != nil && o.owner.view < 0 {
		return false
	}

	heard := false
	for _, f := range o.class.Stored() {
		audience := f.Keywords.Audience()
		if !f.Keywords.Has(fields.Latest) || !audience.Any(fields.Views|fields.Owns) {
			continue
		}

		i := o.latestIndex(f.Number) // a watched field has none
		if i < 0 || !audience.Any(fields.Views) || serials.Newer(serial-serials.TellEvery, o.latest[i].serial) {
			return false
		}
		heard = true
	}
	return heard
}
