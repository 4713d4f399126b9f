package admin

import (
	"crypto/subtle"
	"net/http"

	"github.com/otpd/otpd/internal/admin/api"
)

func operatorSubject() Subject {
	return Subject{Title: "Operators", Routes: []Route{
		{"GET", "/me", api.RoleViewer, "The name and role of the operator who asks.", (*Server).me},
	}, Questions: []question{senderQuestion}}
}

func (s *Server) me(r *Request) (any, error) { return r.Operator, nil }

// identify returns who has sent a request.
func (s *Server) identify(r *http.Request) (api.Operator, error) {
	if subtle.ConstantTimeCompare([]byte(r.Header.Get("Authorization")), []byte("Bearer "+s.Key)) == 1 {
		return api.Operator{Name: "(key)", Role: api.RoleDeveloper}, nil
	}
	return api.Operator{}, Errorf(http.StatusUnauthorized, "log in first")
}
