package aicore

// Holder is embedded in ai.Repository. It has no exported names, so games do not see it. It lets packages that are
// built on package ai reach the core of a repository, by [Of].
type Holder struct{ core *AI }

// Hold returns the Holder of a core.
func Hold(core *AI) Holder { return Holder{core} }

func (h *Holder) held() *AI { return h.core }

// Of returns the core of an *ai.Repository.
func Of(repo interface{ held() *AI }) *AI { return repo.held() }
