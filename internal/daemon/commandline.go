package daemon

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"github.com/otpd/otpd/internal/operator/when"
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
	duration := reflect.TypeFor[time.Duration]()
	return append(options, kong.TypeMapper(duration, withDays(standard.ForType(duration))))
}

// withDays lets a duration have days, such as 7d.
func withDays(read kong.Mapper) kong.Mapper {
	return kong.MapperFunc(func(ctx *kong.DecodeContext, target reflect.Value) error {
		t := ctx.Scan.Pop()
		if d, err := when.Duration(t.String()); err == nil {
			t.Value = d.String()
		}
		ctx.Scan.PushToken(t)
		return read.Decode(ctx, target)
	})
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

// Parsed is a parsed command line.
type Parsed struct {
	Context *kong.Context
	File    string // the configuration file, or ""
	Sources Sources
	// Warnings are about settings that are named without a value.
	Warnings []string
}

// Parse fills grammar, a struct for kong, from a command line and the environment, and withFile from the configuration file, too.
func Parse(grammar any, args []string, withFile bool, options ...kong.Option) (p Parsed, err error) {
	empty, restore := hideEmpty()
	defer restore()
	options = append(options, CommandLine()...)
	given := false
	if withFile {
		p.File, given = configFile(args)
	}
	if p.File, err = ExpandHome(p.File); err != nil {
		return p, fmt.Errorf("config: %w", err)
	}
	var file *File
	if p.File != "" {
		file, err = ReadFile(p.File)
		if err != nil && (given || !os.IsNotExist(err)) {
			return p, err
		}
		if err == nil {
			options = append(options, kong.Resolvers(file))
		}
	}
	parser, err := kong.New(grammar, options...)
	if err != nil {
		return p, err
	}
	if p.Context, err = parser.Parse(args); err == nil {
		p.Sources, err = Finish(p.Context, file)
		p.Warnings = blanks(file, empty, p.Sources)
	} else if failed, ok := errors.AsType[*kong.ParseError](err); ok && errors.Is(err, ErrConfig) {
		sources, _ := Finish(failed.Context, file) // the first error is the one to report
		err = sources.Locate(err)
	}
	return p, err
}

// hideEmpty unsets empty environment variables, which Docker Compose and others pass for variables that are not set, until restore is
// called.
func hideEmpty() (names []string, restore func()) {
	for _, entry := range os.Environ() {
		if name, value, _ := strings.Cut(entry, "="); value == "" && strings.HasPrefix(name, "OTPD_") {
			_ = os.Unsetenv(name) // it fails only for an empty name
			names = append(names, name)
		}
	}
	return names, func() {
		for _, name := range names {
			_ = os.Setenv(name, "")
		}
	}
}

// configFile returns the file of -c or --config, else the first existing file of the usual places. It is needed before the
// command line is parsed, because its values are defaults of flags.
func configFile(args []string) (path string, given bool) {
	for i, a := range args {
		switch {
		case (a == "-c" || a == "--config") && i+1 < len(args):
			return args[i+1], true
		case strings.HasPrefix(a, "--config="):
			return strings.TrimPrefix(a, "--config="), true
		case strings.HasPrefix(a, "-c") && !strings.HasPrefix(a, "--") && len(a) > 2:
			return strings.TrimPrefix(a[2:], "="), true
		}
	}
	if p := os.Getenv("OTPD_CONFIG"); p != "" {
		return p, true
	}
	places := []string{"otpd.yaml"}
	if dir, err := os.UserConfigDir(); err == nil {
		places = append(places, filepath.Join(dir, "otpd", "otpd.yaml"))
	}
	for _, p := range append(places, "/etc/otpd/otpd.yaml") {
		if _, err := os.Stat(p); err == nil {
			return p, false
		}
	}
	return "", false
}

// Sources says for each key where its value comes from: "flag --data", "variable OTPD_DATA" or "file otpd.yaml:3". Keys that have
// their default are missing.
type Sources map[string]string

// keyOf returns the key that a flag has in the file.
func keyOf(flag *kong.Flag) string { return strings.ReplaceAll(flag.Name, "-", "_") }

// variableOf returns the name of the environment variable that sets a flag, or "".
func variableOf(flag *kong.Flag) string {
	for _, name := range flag.Envs {
		if _, ok := os.LookupEnv(name); ok {
			return name
		}
	}
	return ""
}

// unexpanded matches a reference that a shell, systemd or Kubernetes has passed on as text.
var unexpanded = regexp.MustCompile(`\$\{[A-Za-z_]\w*(:-[^}]*)?\}|\$\([A-Z_][A-Z0-9_]*\)`)

// Finish completes the settings of a parsed command line by expanding ~ in paths, and returns their sources. file is nil if there is
// none. Errors wrap ErrConfig.
func Finish(k *kong.Context, file *File) (Sources, error) {
	sources := Sources{}
	for _, flag := range k.Flags() {
		key, inFile := keyOf(flag), false
		if _, ok := settingOf(key); !ok || len(flag.Envs) == 0 {
			continue // a command's own flag
		}
		switch i := slices.IndexFunc(k.Path, func(p *kong.Path) bool { return p.Flag == flag }); {
		case i >= 0 && k.Path[i].Resolved:
			sources[key], inFile = file.source(key), true
		case i >= 0:
			sources[key] = "flag --" + flag.Name
		case variableOf(flag) != "":
			sources[key] = "variable " + variableOf(flag)
		}
		if flag.Target.Kind() != reflect.String {
			continue
		}
		var err error
		if !inFile && unexpanded.MatchString(flag.Target.String()) {
			err = errors.New("it contains a reference to a variable that was not expanded: otpd expands ${NAME} only in the configuration file")
		} else if flag.Tag.Has("path") {
			err = expandPaths(flag)
		}
		if err != nil {
			return nil, sources.Locate(&settingError{key, err})
		}
	}
	return sources, nil
}

// expandPaths expands ~ in the path or paths of a flag.
func expandPaths(flag *kong.Flag) (err error) {
	paths := []string{flag.Target.String()}
	if flag.Tag.Has("list") {
		paths = strings.Split(paths[0], ",")
		for i := range paths {
			paths[i] = strings.TrimSpace(paths[i])
		}
		paths = slices.DeleteFunc(paths, func(p string) bool { return p == "" })
	}
	for i := range paths {
		if paths[i], err = ExpandHome(paths[i]); err != nil {
			return err
		}
	}
	flag.Target.SetString(strings.Join(paths, ","))
	return nil
}

// Locate adds the source to an error about one setting. Other errors are returned as they are.
func (s Sources) Locate(err error) error {
	if bad, ok := errors.AsType[*settingError](err); ok && s[bad.key] != "" {
		return fmt.Errorf("%w (%s)", err, s[bad.key])
	}
	return err
}

// Show returns all settings as YAML, each with its source as a comment. Secrets are hidden.
func Show(cfg Config, sources Sources) string {
	var b strings.Builder
	for field, value := range reflect.ValueOf(cfg).Fields() {
		key, text := field.Tag.Get("yaml"), fmt.Sprint(value)
		switch secret := field.Tag.Get("secret"); {
		case text == "":
		case secret == "password":
			text = WithoutPassword(text)
		case secret == "login" && !strings.ContainsAny(text, "@?"): // the URL has no place for credentials
		case secret != "":
			text = hidden
		}
		if value.Kind() == reflect.String {
			text = fmt.Sprintf("%q", text)
		}
		source, ok := sources[key]
		if !ok {
			source = "default"
		}
		fmt.Fprintf(&b, "%-40s # %s\n", key+": "+text, source)
	}
	return b.String()
}

// hidden stands for a secret.
const hidden = "xxxxx"

var (
	userPassword  = regexp.MustCompile(`(?s)^(postgres(?:ql)?://[^:]*:).*@`)
	queryPassword = regexp.MustCompile(`(?is)(password *=|[?&][^?&=]*%[^?&=]*=).*`) // a key with an escape may spell password
)

// WithoutPassword hides the passwords of a database URL. It does not parse the URL, because a password with an unescaped /, # or &
// would then be taken for another part. In doubt it hides too much.
func WithoutPassword(url string) string {
	query := queryPassword.FindStringIndex(url)
	if !strings.HasPrefix(url, "postgres://") && !strings.HasPrefix(url, "postgresql://") || query != nil && query[0] < strings.LastIndex(url, "@") {
		return hidden
	}
	return queryPassword.ReplaceAllString(userPassword.ReplaceAllString(url, "${1}"+hidden+"@"), "${1}"+hidden)
}
