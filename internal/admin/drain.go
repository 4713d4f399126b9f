package admin

import (
	"net/http"

	"github.com/otpd/otpd/internal/operator/api"
)

// Drainer is a daemon that can stop once its players have left.
type Drainer interface {
	// Begin fails only if the request is malformed.
	Begin(api.DrainRequest) error
	Cancel()
	Progress() api.Draining
}

func (s *Server) drainSubject() Subject {
	return Subject{Title: "Stopping the daemon that is asked", Routes: []Route{
		{
			Method: "GET", Path: "/drain", Role: api.RoleViewer, Handle: s.drain,
			Summary: "Whether it drains, and how many players are left.",
		},
		{
			Method: "PUT", Path: "/drain", Role: api.RoleDeveloper, Handle: s.drain,
			Summary: "Stops it once its players have left, or after `for`.",
		},
		{
			Method: "DELETE", Path: "/drain", Role: api.RoleDeveloper, Handle: s.drain,
			Summary: "Lets players in again.",
		},
	}}
}

func (s *Server) drain(r *Request) (answer any, err error) {
	if s.Drainer == nil {
		return nil, Errorf(http.StatusNotImplemented, "this daemon cannot drain")
	}

	switch r.Method {
	case http.MethodPut:
		var asked api.DrainRequest
		if err := r.Decode(&asked); err != nil {
			return nil, err
		}
		err = r.Audit(Change{Action: "drain", Target: s.Name, New: asked}, func(*Change) error {
			if err := s.Drainer.Begin(asked); err != nil {
				return Errorf(http.StatusBadRequest, "%.200s", err)
			}
			return nil
		})
	case http.MethodDelete:
		err = r.Audit(Change{Action: "drain cancel", Target: s.Name}, func(*Change) error {
			s.Drainer.Cancel()
			return nil
		})
	}
	return s.Drainer.Progress(), err
}
