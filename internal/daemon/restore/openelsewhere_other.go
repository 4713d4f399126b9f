//go:build !unix

package restore

// isOpenElsewhere leaves the check to Windows, which refuses to rename a file that SQLite has open.
func isOpenElsewhere(string) bool { return false }
