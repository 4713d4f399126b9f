package evolve

import (
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/decl"
)

// MarkTightened returns the schema of a cluster with decl.Field.Tightened set where a schema
// that it has accepted has tighter limits for a value. It returns cluster itself if no mark is new.
//
// The cluster keeps the looser limits. Without the mark, a later migration could not tell a limit that it changes
// itself from one that was tightened long ago, and that stored values have exceeded ever since.
func MarkTightened(cluster, accepted *do.Schema) *do.Schema {
	decls := mapped(cluster.Classes(), Declaration)
	marked := false
	for _, d := range decls {
		theirs := accepted.Class(d.Name)
		if theirs == nil {
			continue
		}

		for i := range min(len(d.Fields), len(Own(theirs))) {
			f := &d.Fields[i]
			if !f.Tightened && tightens(&Own(theirs)[i], f) {
				f.Tightened = true
				marked = true
			}
		}
	}
	if !marked {
		return cluster
	}

	s, err := NewSchema(decls, cluster.UberDOGs())
	if err != nil {
		panic(err) // cluster was made of the same declarations
	}
	return WithStep(s, cluster.Step())
}

// tightens reports whether the state field f refuses a value that it has in the cluster.
func tightens(f, cluster *decl.Field) bool {
	if f.Gone || cluster.Gone || f.Kind != do.FieldState || cluster.Kind != do.FieldState {
		return false
	}
	return !f.Type.Grown(cluster.Type).Includes(cluster.Type)
}
