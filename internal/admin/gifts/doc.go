// Package gifts has the routes by which operators add amounts to objects, exactly once.
//
// Each object gets an addition in a transaction of its own, whose outcome record is its receipt. Nothing else records
// the progress, so any step may be repeated at any time. docs/development/consistency.md has the steps.
package gifts
