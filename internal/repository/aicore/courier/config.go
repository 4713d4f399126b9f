package courier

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
