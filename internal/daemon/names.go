package daemon

import (
	"strings"
	"sync"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/messagedirector"
)

// names remembers what the daemons of the cluster are called. Those that are gone stay, since the log has most to say about them.
type names struct{ known sync.Map } // do.ID to string

func (n *names) learn(daemons []messagedirector.DaemonInfo) {
	for _, d := range daemons {
		if n.of(d.ID) == "" {
			n.known.Store(d.ID, d.Name)
		}
	}
}

// of returns "" for a daemon that this one has never met.
func (n *names) of(id do.ID) string {
	name, _ := n.known.Load(id)
	text, _ := name.(string)
	return text
}

// in adds the names to a text of package placement, which knows daemons only by id.
func (n *names) in(text string) string {
	if text != "" {
		n.known.Range(func(id, name any) bool {
			text = strings.ReplaceAll(text, "daemon "+id.(do.ID).String(), "daemon "+name.(string)+" ("+id.(do.ID).String()+")")
			return true
		})
	}
	return text
}

// inError is in for an error, which may be nil.
func (n *names) inError(err error) error {
	if err == nil {
		return nil
	}
	return namedError{err, n.in(err.Error())}
}

type namedError struct {
	err  error
	text string
}

func (e namedError) Error() string { return e.text }
func (e namedError) Unwrap() error { return e.err }
