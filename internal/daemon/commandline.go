package daemon

import (
	"reflect"
	"regexp"

	"github.com/alecthomas/kong"
)

// liveNote ends the documentation of settings with the tag live, which can change while the daemon runs.
const liveNote = " Reloaded on SIGHUP."

// CommandLine configures how flags and environment variables are parsed and documented.
func CommandLine() []kong.Option {
	options := []kong.Option{kong.ValueFormatter(func(v *kong.Value) string {
		help := kong.DefaultHelpValueFormatter(v)
		if v.Tag.Has("live") {
			help += liveNote
		}
		return help
	})}
	standard := kong.NewRegistry().RegisterDefaults()
	for _, example := range []any{int(0), uint16(0), uint64(0)} {
		kind := reflect.TypeOf(example).Kind()
		options = append(options, kong.KindMapper(kind, decimal(standard.ForValue(reflect.ValueOf(example)))))
	}
	return options
}

// zerosFirst matches a whole number with leading zeros. People mean 010 to be ten, but C and many parsers read eight.
var zerosFirst = regexp.MustCompile(`^0+([0-9]+)$`)

// decimal parses such numbers as decimal.
func decimal(read kong.Mapper) kong.Mapper {
	return kong.MapperFunc(func(ctx *kong.DecodeContext, target reflect.Value) error {
		t := ctx.Scan.Pop()
		if written := t.String(); zerosFirst.MatchString(written) {
			t.Value = zerosFirst.ReplaceAllString(written, "$1")
		}
		ctx.Scan.PushToken(t)
		return read.Decode(ctx, target)
	})
}
