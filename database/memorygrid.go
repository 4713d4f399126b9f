package database

import (
	"context"

	"github.com/otpd/otpd/do"
)

// memoryGrids has the geometries of a Memory by their parents.
type memoryGrids map[do.ID]string

func (g memoryGrids) Geometry(_ context.Context, parent do.ID) (string, error) { return g[parent], nil }

func (g memoryGrids) SetGeometry(_ context.Context, parent do.ID, geometry string) error {
	if geometry == "" {
		delete(g, parent)
	} else {
		g[parent] = geometry
	}
	return nil
}

// Geometry, for otpd's own packages, implements GridKeeper.
func (b *Memory) Geometry(ctx context.Context, parent do.ID) (string, error) {
	if err := b.begin(ctx); err != nil {
		return "", err
	}
	defer b.mu.Unlock()

	return b.grids.Geometry(ctx, parent)
}

// SetGeometry, for otpd's own packages, implements GridKeeper.
func (b *Memory) SetGeometry(ctx context.Context, parent do.ID, geometry string) error {
	if err := b.beginWrite(ctx); err != nil {
		return err
	}
	defer b.mu.Unlock()

	return b.grids.SetGeometry(ctx, parent, geometry)
}
