// Package databasetest, for otpd's own packages, is the suite that every database.Backend passes. A backend's test calls Run with a way to open
// databases. The tests are named after the rules that they show.
package databasetest
