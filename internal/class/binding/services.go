package binding

import (
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/bridge"
)

// These let a package of otpd declare a class for a game's own type. Package bridge describes them.
type (
	ClassName = bridge.ClassName
	SentType  = bridge.SentType
)

// AddService keeps something in a registry that package ai starts with each repository.
func AddService(r *do.Registry, service any) {
	shared := private.Registered(r)
	shared.Services = append(shared.Services, service)
}

// Services returns what AddService has kept, in that order. The caller must not change the slice.
func Services(r *do.Registry) []any { return private.Registered(r).Services }
