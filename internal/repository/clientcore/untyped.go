package clientcore

import (
	"context"
	"crypto/tls"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository/loop"
)

// Untyped is the native library's way into package client, which offers games nothing of the kind. A context carries
// it to Dial.
type Untyped interface {
	// Attach is given each new client before its hello. It sets the Mirror and the Report of its Config.
	Attach(c *Client, l *loop.Loop)
	// Secure returns what to dial for an address, and how to check the server there.
	Secure(address string) (string, *tls.Config)
}

type untypedKey struct{}

// WithUntyped returns a context with which client.Dial makes a client without Go types.
func WithUntyped(ctx context.Context, u Untyped) context.Context {
	return context.WithValue(ctx, untypedKey{}, u)
}

// UntypedOf returns the Untyped of a context, or nil.
func UntypedOf(ctx context.Context) Untyped {
	u, _ := ctx.Value(untypedKey{}).(Untyped)
	return u
}

// gameSchema returns the schema for which the game was written.
func (c *Client) gameSchema() *do.Schema {
	if c.GameSchema != nil {
		return c.GameSchema
	}
	return c.Config.Registry.Schema()
}

// ExpectSchema is called before the hello, with the cluster's schema as another session has received it, or nil. The
// agent then sends its schema only if that has changed.
func (c *Client) ExpectSchema(s *do.Schema) { c.cluster = s }

// OpenedByLogin has an interest treated as one that Login itself has opened.
func (c *Client) OpenedByLogin(h *Handle) { h.ofLogin = true }
