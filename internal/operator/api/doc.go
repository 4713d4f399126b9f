// Package api has the JSON shapes of the admin API, which daemon, commands and console share. Package admin serves it, and
// docs/operations/admin-api.md describes it.
//
// Paths in the comments are below Prefix. Values of fields have the form that JSON clients use: see docs/games/writing-a-client.md.
package api
