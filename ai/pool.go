package ai

import "context"

// PlaceIn returns a Place for a new instance, such as a dungeon. Its AI and Owner are the process of a pool that runs
// the fewest objects. Pass it to CreateAs or Activate at once, and ask again for the next instance. During an update,
// these two take another process if that one knows too little of the instance's class.
//
// pool is the Role of processes with Config.Pool. The caller need not be one of them. PlaceIn waits for one round trip,
// so it is a save point. As after a query, the handler can still run again: a Place that it does not use reserves
// nothing. The error is [CodeNoAI] if no process of the pool is running. See
// https://github.com/otpd/otpd/blob/main/docs/games/instances.md.
func (r *Repository) PlaceIn(ctx context.Context, pool string) (Place, error) {
	least, err := r.core.LeastLoaded(ctx, pool)
	return Place{AI: least, Owner: least}, err
}

// soleRole returns the role as daemons know it: one that has an active process and standbys. A pool is none.
func (c *Config) soleRole() string {
	if c.Pool {
		return ""
	}
	return c.Role
}
