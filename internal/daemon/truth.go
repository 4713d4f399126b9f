package daemon

import (
	"context"
	"errors"
	"strconv"

	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/secret"
	"github.com/otpd/otpd/stateserver"
)

// Object is one object in a State's memory, for comparison with views.
type Object struct {
	ID       string `json:"id"`
	Class    string `json:"class"`
	Location string `json:"location"`
	Owner    string `json:"owner"`
	Fields   []byte `json:"fields"` // fields.Map with everything stored, except secrets
}

// Truth returns the objects of all States, read between two Steps of each, in no order. It shares no code with queries.
func (d *Daemon) Truth(ctx context.Context) ([]Object, error) {
	var all []Object
	for _, s := range d.hosting.stateServers() {
		err := s.Inspect(ctx, func(state *stateserver.State) {
			state.Scan(func(o stateserver.Scanned) {
				all = append(all, Object{
					ID: o.ID.String(), Class: o.Class.Name(), Location: o.Location.String(), Owner: o.Owner.String(),
					Fields: o.Fields.Filter(func(n fields.Number) bool { return !secret.Is(o.Class.Field(n)) }),
				})
			})
		})
		if err != nil && !errors.Is(err, stateserver.ErrStopped) { // its partition has just moved away
			return nil, err
		}
	}
	return all, nil
}

// number returns the name of the i-th role of its kind in metrics.
func number(i int) string { return strconv.Itoa(i + 1) }
