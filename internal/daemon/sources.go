package daemon

import (
	"errors"
	"fmt"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/alecthomas/kong"
)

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
