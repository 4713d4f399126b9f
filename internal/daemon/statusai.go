package daemon

import (
	"cmp"
	"maps"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/messagedirector"
	"github.com/otpd/otpd/wire"
)

// Process is an AI process, or a tool that joins as one.
type Process struct {
	ID   do.ID  `json:"id"` // of this start
	Name string `json:"name"`

	// These are empty for a process of an older release of otpd.
	Build  string `json:"build,omitempty"`  // see ai.Config.Build
	Schema string `json:"schema,omitempty"` // the beginning of its fingerprint
	Newest bool   `json:"newest,omitempty"` // no process with its role, or else its name, has a newer schema
}

// AIRole is a role of AI processes: see ai.Config.Role. Processes of an older release do not announce theirs.
type AIRole struct {
	Role    string    `json:"role"`
	Active  *Process  `json:"active"`  // nil while the role passes from one process to the next
	Waiting []Process `json:"waiting"` // the standbys
}

// processes returns what has joined and is no daemon, and the roles of all AIs. Each AI process has a link to every daemon, and the
// one that has a role subscribes the role's channel, so nobody has to be asked.
func (d *Daemon) processes() ([]Process, []AIRole) {
	joined, byRole := []Process{}, map[string][]Process{}
	peers, own := d.director.Stats().Peers, d.game.release
	all := []wire.Program{own}
	for _, peer := range peers {
		all = append(all, peer.Program)
	}
	self := Process{Name: d.cfg.name(), Build: own.Build, Schema: own.Schema, Newest: own.NewestAmong(all)}
	var daemons []messagedirector.DaemonInfo
	if d.node != nil {
		self.ID = d.node.ID()
		daemons, _ = d.node.Daemons()
	}
	byRole[d.game.Role] = []Process{self}
	for _, peer := range peers {
		p := Process{ID: peer.Node, Name: peer.Name, Build: peer.Program.Build, Schema: peer.Program.Schema, Newest: peer.Program.NewestAmong(all)}
		byRole[peer.Role] = append(byRole[peer.Role], p)
		if !slices.ContainsFunc(daemons, func(d messagedirector.DaemonInfo) bool { return d.ID == p.ID }) {
			joined = append(joined, p)
		}
	}
	delete(byRole, "")
	roles := []AIRole{}
	for _, name := range slices.Sorted(maps.Keys(byRole)) {
		role := AIRole{Role: name, Waiting: []Process{}}
		others, here := d.director.Subscribers(aicore.RoleChannel(name))
		for _, p := range slices.SortedFunc(slices.Values(byRole[name]), Process.compare) {
			if role.Active == nil && (p.ID == self.ID && here || slices.Contains(others, p.ID)) {
				role.Active = &p
			} else {
				role.Waiting = append(role.Waiting, p)
			}
		}
		roles = append(roles, role)
	}
	slices.SortFunc(joined, Process.compare)
	return joined, roles
}

func (p Process) compare(o Process) int {
	return cmp.Or(cmp.Compare(p.Name, o.Name), p.ID.Compare(o.ID))
}
