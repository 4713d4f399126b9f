// Package godot has the addon for Godot 4, so that otpd dev can write it into a game's project.
package godot

import "embed"

// Addon has the folder addons/otpd.
//
//go:embed addons/otpd/LICENSE addons/otpd/*.gd addons/otpd/internal/*.gd
var Addon embed.FS
