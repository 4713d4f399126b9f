// Package version has the number of this release. The changelog and the clients' packages have the same one.
package version

import "runtime/debug"

// Number is the release that this source is, or is going to be. Its git tag is "v" and the number.
const Number = "0.8.0"

// Describe returns the release's tag, followed by what identifies the build: its commit, or else the version by which
// go install has fetched it. build may be nil.
func Describe(build *debug.BuildInfo) string {
	const tag = "v" + Number
	if build == nil {
		return tag
	}

	for _, setting := range build.Settings {
		if setting.Key == "vcs.revision" {
			return tag + " " + setting.Value
		}
	}

	switch build.Main.Version {
	case "", "(devel)", tag:
		return tag
	default:
		return tag + " " + build.Main.Version
	}
}
