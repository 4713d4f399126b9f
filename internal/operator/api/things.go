package api

// RestoreThingsRequest is the body of POST /api/v1/things/restore. Its answer is a Restoration without an account.
type RestoreThingsRequest struct {
	RestoreOptions
	From   SavedThings `json:"from"`
	DryRun bool        `json:"dry_run,omitempty"`
}

// SavedThings are objects that are loaded with their zones, as a backup has them.
type SavedThings struct {
	// Zones has the zones of the outermost objects as PARENT/ZONE, each with the id of the mark of its generation.
	Zones      map[string]string `json:"zones"`
	WholeZones bool              `json:"whole_zones,omitempty"` // the zones had no other things

	Objects  []ExportedObject         `json:"objects"`
	Step     int                      `json:"step"` // as in StoredForm
	Classes  map[string]ExportedClass `json:"classes"`
	Messages []Message                `json:"messages,omitempty"`
}
