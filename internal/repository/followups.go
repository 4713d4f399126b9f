package repository

import (
	"slices"

	"github.com/otpd/otpd/do"
)

// followUps are messages to sessions, processes and UberDOGs that a handler has sent. Each leaves when the write with what else
// the handler did is applied, and after earlier messages to the same channel.
type followUps []followUp

type followUp struct {
	channel do.Channel
	send    func()
	with    *Write // nil: applied
}

// add sends messages when w is applied, or at once if w is nil.
func (f *followUps) add(w *Write, sends []Op) {
	for _, p := range sends {
		*f = append(*f, followUp{p.Channel, p.Send, w})
	}
	if w == nil {
		f.sendReady()
	}
}

// settled sends the messages that waited for an applied write, and drops those of a refused one.
func (f *followUps) settled(w *Write, applied bool) {
	if len(*f) == 0 {
		return
	}
	*f = slices.DeleteFunc(*f, func(m followUp) bool { return m.with == w && !applied })
	for i := range *f {
		if (*f)[i].with == w {
			(*f)[i].with = nil
		}
	}
	f.sendReady()
}

// sendReady sends the messages that need not wait any more.
func (f *followUps) sendReady() {
	list := *f
	*f = nil
	var wait followUps
	blocked := make(map[do.Channel]bool) // the channels in wait
	for _, m := range list {
		if m.with != nil || blocked[m.channel] {
			wait, blocked[m.channel] = append(wait, m), true
		} else {
			m.send()
		}
	}
	*f = append(wait, *f...)
}
