package accountrow

// The reasons of the bans that keep a player out while the account is worked on. A restore lifts both.
const (
	BeingDeleted  = "it is being deleted"
	BeingRestored = "it is being restored"
)
