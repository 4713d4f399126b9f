package do

// MarkTightened, for otpd's own packages, returns the schema of a cluster with FieldDecl.Tightened set where a schema
// that it has accepted has tighter limits for a value. It returns cluster itself if no mark is new.
//
// The cluster keeps the looser limits. Without the mark, a later migration could not tell a limit that it changes
// itself from one that was tightened long ago, and that stored values have exceeded ever since.
func MarkTightened(cluster, accepted *Schema) *Schema {
	decls := mapped(cluster.classes, (*Class).decl)
	marked := false
	for _, d := range decls {
		theirs := accepted.byName[d.Name]
		if theirs == nil {
			continue
		}

		for i := range min(len(d.Fields), len(theirs.own)) {
			f := &d.Fields[i]
			if !f.Tightened && tightens(&theirs.own[i], f) {
				f.Tightened = true
				marked = true
			}
		}
	}
	if !marked {
		return cluster
	}

	s, err := NewSchema(decls, cluster.uberdogs)
	if err != nil {
		panic(err) // cluster was made of the same declarations
	}
	return s.WithStep(cluster.step)
}

// tightens reports whether the state field f refuses a value that it has in the cluster.
func tightens(f, cluster *FieldDecl) bool {
	if f.Gone || cluster.Gone || f.Kind != FieldState || cluster.Kind != FieldState {
		return false
	}
	return !f.Type.Grown(cluster.Type).Includes(cluster.Type)
}
