// Package typescript has the client of browsers, compiled, so that a program can serve it to its pages.
package typescript

import "embed"

// Client is the JavaScript module that src is compiled to.
//
//go:embed dist/otpd.js
var Client []byte

// Predict is the module for client-side prediction, which only games with inputs load.
//
//go:embed dist/otpd-predict.js
var Predict []byte

// Package has the files of the npm package @otpd/client: package.json, LICENSE, and the modules and their types in dist.
//
//go:embed package.json LICENSE dist/otpd*.js dist/*.d.ts
var Package embed.FS
