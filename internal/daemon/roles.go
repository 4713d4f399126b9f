package daemon

import (
	"fmt"
	"slices"
	"strings"

	"github.com/otpd/otpd/messagedirector"
)

// Values of Config.Roles, besides RoleDatabase.
const (
	roleAgent = "agent" // clients connect here
	roleState = "state" // it hosts partitions
)

var allRoles = []string{roleAgent, roleState, RoleDatabase}

// has reports whether this process can have a role.
func (c *Config) has(role string) bool {
	roles := words(c.Roles)
	return len(roles) == 0 || slices.Contains(roles, role)
}

// agents is how many there are in this process.
func (c *Config) agents() int {
	if !c.has(roleAgent) {
		return 0
	}
	return c.Agents
}

// checkRoles returns what is wrong with Roles.
func (c *Config) checkRoles() error {
	roles := words(c.Roles)
	for i, r := range roles {
		switch {
		case !slices.Contains(allRoles, r):
			return fmt.Errorf("%q is not a role: the roles are %s", r, strings.Join(allRoles, ", "))
		case slices.Contains(roles[:i], r):
			return fmt.Errorf("%s is there twice", r)
		}
	}
	if !c.Cluster && len(roles) > 0 && len(roles) < len(allRoles) {
		return fmt.Errorf("a single daemon needs every role: it would lack %s", missing(c.has))
	}
	return nil
}

// missing returns the first role that there is not.
func missing(has func(role string) bool) string {
	for _, r := range allRoles {
		if !has(r) {
			return r
		}
	}
	return ""
}

// lacks returns the role that the cluster cannot do without and no daemon has, or nothing.
func (c *cluster) lacks(daemons []messagedirector.DaemonInfo) string {
	return missing(func(role string) bool {
		return role == roleAgent || c.d.cfg.has(role) || slices.ContainsFunc(daemons, func(d messagedirector.DaemonInfo) bool {
			return role == roleState && d.Takes || role == RoleDatabase && (d.TakesDatabase || d.Database)
		})
	})
}
