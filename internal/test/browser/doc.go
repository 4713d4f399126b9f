// Package browser drives a headless browser for tests: [Start] one, [Browser.Open] a page, and run JavaScript in it with [Page.Eval].
//
// It is Chromium, or the Firefox that OTPD_FIREFOX names. The browser has a profile of its own in a temporary directory, and reaches nothing
// but this machine.
package browser
