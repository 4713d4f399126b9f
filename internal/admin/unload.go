package admin

import (
	"errors"
	"net/http"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

func (s *Server) unload(r *Request) (any, error) {
	id, err := r.ID("id")
	if err != nil {
		return nil, err
	}
	o, err := r.Read(id)
	if err != nil {
		return nil, err
	}
	err = r.Audit(Change{Action: "object unload", Target: id.String()}, func(*Change) error {
		_, err := r.Bus().Ask(r.Context(), do.ObjectChannel(id), func(context uint32) wire.Body { return &wire.Unload{Context: context, DO: id} })
		switch {
		case errors.Is(err, wire.CodeNoObject):
			return Errorf(http.StatusUnprocessableEntity, "%s is not in memory, so there is nothing to unload", id)
		case errors.Is(err, wire.CodeNotDB):
			return Errorf(http.StatusUnprocessableEntity, "%s has no row in the database, so unloading it would delete it", id)
		}
		return unquoted(err)
	})
	return Ref(r.Operator.Role, id, o.Class, o.Fields), err
}
