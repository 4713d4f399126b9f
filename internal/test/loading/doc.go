// Package loading tests stored objects that are on no map, with a small game in otpdtest worlds: ai.Open, fields with
// the word load, and well-known objects that Restore brings back.
package loading
