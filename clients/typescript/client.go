// Package typescript has the client of browsers, compiled, so that a program can serve it to its pages.
package typescript

import _ "embed"

// Client is the JavaScript module that src is compiled to.
//
//go:embed dist/otpd.js
var Client []byte

// Predict is the module for client-side prediction, which only games with inputs load.
//
//go:embed dist/otpd-predict.js
var Predict []byte
