package admin

import (
	"context"
	"net/http"
	"sync"

	"github.com/otpd/otpd/do"
)

// schemaCache has the schema of a daemon without agents, so that it is parsed once.
type schemaCache struct {
	mu sync.Mutex
	// Guarded by mu.
	version uint64
	schema  *do.Schema
}

// Schema returns the cluster's schema.
func (s *Server) Schema(ctx context.Context) (*do.Schema, error) {
	for _, a := range s.Agents {
		if schema := a.Schema(); schema != nil {
			return schema, nil
		}
	}
	record, err := s.Database.Schema(ctx)
	if err != nil {
		return nil, err
	}
	if record.Version == 0 {
		return nil, Errorf(http.StatusServiceUnavailable, "the world has no classes yet: start the game")
	}
	c := &s.schema
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.version != record.Version {
		schema, err := do.ParseSchema(record.Text)
		if err != nil {
			return nil, err
		}
		c.schema, c.version = schema, record.Version
	}
	return c.schema, nil
}
