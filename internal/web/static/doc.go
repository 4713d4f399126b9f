// Package static serves the files of a game's page.
//
// net/http handles conditions and ranges. This package adds what it lacks for embedded files and for the web exports
// of game engines:
//
//   - The ETag is a digest of the content, so all daemons and all builds agree on it.
//   - A file is compressed once, at its first request. A precompressed file beside it is preferred, unless it is stale.
//   - The types of the usual files do not depend on the system.
//   - Folders are never listed.
//   - Large downloads have a limit of their own, so the files that a player needs to connect are always served.
package static
