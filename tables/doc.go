// Package tables has the data that designers keep in spreadsheets, such as prices, loot and levels.
//
// A struct declares the columns, and the game ships the first version as a file:
//
//	type Item struct {
//		ID    string `do:"clrecv,max=24"` // the first column is the key
//		Price int32  `do:"clrecv,min=1"`  // clients get the columns with clrecv
//		Luck  float64
//	}
//
//	//go:embed items.csv
//	var itemsFile []byte
//
//	var items = tables.Of[string, Item]("items", itemsFile)
//
// After items.Register(registry), every process of the game has the table in memory before its Start:
//
//	item, ok := items.Get(repo, "cap")
//
// Operators push later versions while the game runs, with otpd table push or in the console. Those are stored in the
// database, and no deployment replaces them.
//
// # Versions
//
// A handler sees the versions that were in force when it first read any table, also after it has waited. A process
// switches to a version with a start time when the world's clock reaches that time. It switches to one that starts at
// once as soon as it has loaded it, and after 30 seconds at the latest if the announcement gets lost.
//
// # Checks
//
// The limits in the tags check each cell. For anything else, give the struct this method, which is called for each row
// with all rows. It runs outside of the game's loop, and must not use objects or change the rows.
//
//	func (i Item) Validate(all map[string]Item) error
//
// The guide is https://github.com/otpd/otpd/blob/main/docs/games/tables.md.
package tables
