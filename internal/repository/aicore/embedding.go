package aicore

// Holder is embedded in ai.Repository. It has no exported names, so games do not see it. It lets packages that are
// built on package ai reach the core of a repository, by [Of].
type Holder struct{ core *State }

// Hold returns the Holder of a core.
func Hold(core *State) Holder { return Holder{core} }

func (h *Holder) held() *State { return h.core }

// Of returns the core of an *ai.Repository.
func Of(repo interface{ held() *State }) *State { return repo.held() }
