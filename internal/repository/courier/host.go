package courier

import (
	"context"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/binding"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/wire"
)

// Config has the settings of an AI that concern its courier.
type Config struct {
	// Guest says that the AI only reads the cluster's schema. Its courier never becomes a dispatcher.
	Guest bool
	// PreferRows delivers to the row of an object in memory, too, where that is safe. It is for tests.
	PreferRows bool
	// Build is one word that tells this build of the game from others.
	Build string
	// CleanStart says that the last process of this AI has ended in order, so no message is a suspect.
	CleanStart bool
}

// Host is the AI process for which a Courier works. The methods that take a context wait inside of a handler.
type Host interface {
	// Channel returns the AI's channel, which changes when it takes a role.
	Channel() do.Channel
	// Partitions returns the highest partition of the cluster.
	Partitions() uint16
	// NewestSchema returns the cluster's schema, also with the classes that this process has not needed yet.
	NewestSchema() *do.Schema
	// Works reports whether the process is part of the cluster, and is not about to leave it.
	Works() bool
	// Restores reports whether the game has yet to put back objects that were lost.
	Restores() bool

	// SendNow puts a message into the output, whatever becomes of the running handler.
	SendNow(to do.Channel, b wire.Body)
	// Request sends a message and waits for its answer.
	Request(ctx context.Context, what string, to do.Channel, body func(context uint32) wire.Body) (wire.Body, error)
	// HoldZones wakes some zones, or keeps them awake.
	HoldZones(parent do.ID, zones []do.Zone)

	// AwaitRows waits until the database has this process's earlier changes of what is to be read.
	AwaitRows(ctx context.Context, what string, r repository.Reading) error
	// Transact runs fn on the rows of some objects, and commits its changes.
	Transact(ctx context.Context, fn func() error, objects []*do.Object) error

	// AttachCopy gives an id to a Go object that stays outside of the repository.
	AttachCopy(in *binding.Instance, id do.ID, class *do.Class)
	// CopyLink returns the link through which such a copy reaches its object.
	CopyLink() binding.Link
}
