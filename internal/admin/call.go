package admin

import (
	"errors"
	"net/http"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/admin/api"
	"github.com/otpd/otpd/internal/secret"
	"github.com/otpd/otpd/wire"
)

func (s *Server) call(r *Request) (any, error) {
	var asked api.CallRequest
	if err := r.Decode(&asked); err != nil {
		return nil, err
	}
	to, class, err := r.callee()
	if err != nil {
		return nil, err
	}
	f, err := fieldOf(class, asked.Field)
	if err != nil {
		return nil, err
	}
	if f.HasValue() {
		return nil, fieldError(http.StatusBadRequest, f.Name, "%s is no call and no event: set it instead", f.Name)
	}
	if len(asked.Args) == 0 && f.Type.Kind() != fields.KindStruct { // a forgotten amount must not become 0
		return nil, fieldError(http.StatusBadRequest, f.Name, "%s needs an argument of the type %s", f.Name, f.Type)
	}
	args, err := parseValue(f, asked.Args)
	if err != nil {
		return nil, err
	}
	var result []byte
	logged := map[string]api.Value{f.Name: Show(api.RoleDeveloper, f, args)}
	err = r.Audit(Change{Action: "object call", Target: to.ID.String(), New: logged}, func(*Change) (err error) {
		if f.Kind == do.FieldCall {
			result, err = r.Bus().Call(r.Context(), to, f, args)
		} else {
			_, err = r.Bus().Ask(r.Context(), to, func(context uint32) wire.Body { return event(context, to, f, args) })
		}
		switch {
		case errors.Is(err, wire.CodeNoObject):
			return Errorf(http.StatusNotFound, "object %s is gone", to.ID)
		case secret.Is(f):
			return withoutText(err)
		}
		return err
	})
	if err != nil || f.Kind != do.FieldCall {
		return api.Called{}, err
	}
	return api.Called{Result: ShowResult(r.Operator.Role, f, result)}, nil
}

func event(context uint32, to do.Channel, f *do.Field, args []byte) wire.Body {
	set := fields.MapOf(fields.Pair{Number: f.Number, Value: args})
	if to == do.UberDOG(to.ID) {
		return &wire.SendFields{Context: context, DO: to.ID, Fields: set}
	}
	return &wire.SetFields{Context: context, DO: to.ID, Fields: set}
}

// callee returns the UberDOG or live object that the path names.
func (r *Request) callee() (do.Channel, *do.Class, error) {
	schema, err := r.server.Schema(r.Context())
	if err != nil {
		return do.Channel{}, nil, err
	}
	id, noID := r.ID("id")
	for _, u := range schema.UberDOGs() {
		if noID == nil && u.ID == id || u.Class == r.Param("id") {
			return do.UberDOG(u.ID), schema.Class(u.Class), nil
		}
	}
	if noID != nil {
		return do.Channel{}, nil, noID
	}
	o, err := r.Read(id)
	if err != nil {
		return do.Channel{}, nil, err
	}
	if !o.Live {
		return do.Channel{}, nil, Errorf(http.StatusUnprocessableEntity, "%s is only in the database, so no AI and no player would hear it", id)
	}
	return do.ObjectChannel(id), o.Class, nil
}
