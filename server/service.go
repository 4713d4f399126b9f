package server

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"

	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/sys/systemd"
)

// On a server, only the unit file knows where the game's settings, secrets and data are. A command takes them from
// there into its own environment. A start never does, so that a start by hand cannot open the production data.

// enterServiceFor gives a command the settings of the program's service until leave is called, unless the command's
// arguments or variables name another world.
func (g Game) enterServiceFor(args []string) (serviceArgs []string, leave func(), err error) {
	none := func() {}
	_, needsNone := flagValue(args, "--db", "--url", "--help", "-h")
	if needsNone || os.Getenv("OTPD_DB") != "" {
		return nil, none, nil
	}

	data, _ := flagValue(args, "--data")
	file, _ := flagValue(args, "--config", "-c")
	data = cmp.Or(data, os.Getenv("OTPD_DATA"))
	file = cmp.Or(file, os.Getenv("OTPD_CONFIG"))

	service, err := g.service()
	switch {
	case err != nil && data == "" && file == "":
		advice := "fix that, or name the world with --data and -c"
		if errors.Is(err, fs.ErrPermission) {
			advice = "run this with sudo"
		}
		return nil, nil, usageError{fmt.Errorf("read the settings of the service: %w\n%s", err, advice)}
	case service == nil, namesOther(data, service.Env["OTPD_DATA"]), namesOther(file, service.Env["OTPD_CONFIG"]):
		return nil, none, nil
	}

	maps.DeleteFunc(service.Env, func(name, _ string) bool { return os.Getenv(name) != "" })
	return service.Args, setVariables(service.Env), nil
}

// refuseBesideService stops a person who types the program's name on a server, which would open a new world in the
// current folder, perhaps on the players' port.
func (p *process) refuseBesideService() error {
	bySystemd := os.Getenv("INVOCATION_ID") != ""
	if bySystemd || p.game.isZero() || p.options.sources["data"] != "" {
		return nil
	}

	if service, err := findService(); service == nil && !errors.Is(err, fs.ErrPermission) {
		return nil
	}
	return usageError{errors.New("this program has a service, whose settings a start by hand does not use: " +
		"to serve your players' world, use systemctl start; for another world, name its directory with --data")}
}

func findService() (*systemd.Service, error) {
	program, _ := os.Executable() // without a path, it has no unit
	return systemd.Find(program)
}

// namesOther reports whether a path is given, and leads elsewhere than the service's.
func namesOther(given, services string) bool {
	path, err := filepath.Abs(given)
	return given != "" && (err != nil || path != services)
}

// service returns the service that starts this program, or nil. Its variables are completed, so that they also have
// the effect of its flags and of its working directory.
func (g Game) service() (*systemd.Service, error) {
	service, err := findService()
	if service == nil {
		return nil, err
	}

	absolute := func(path string) string {
		if filepath.IsAbs(path) {
			return filepath.Clean(path)
		}
		return filepath.Join(service.Dir, path)
	}

	args := skipFlags(g.Flags, service.Args, nil)
	file, _ := flagValue(args, "--config", "-c")
	file = absolute(cmp.Or(file, service.Env["OTPD_CONFIG"], defaultConfig(service.Dir)))

	env := service.Env
	env["OTPD_CONFIG"] = file
	defer setVariables(map[string]string{"OTPD_DATA": ""})() // the caller's is not the service's
	defer setVariables(env)()
	parsed, err := daemon.Parse(new(options), append([]string{"--config", file}, args...), true)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", service.Unit, err)
	}

	for _, f := range parsed.Context.Flags() {
		value := fmt.Sprint(f.Target)
		if f.Tag.Has("path") && value != "" {
			paths := []string{value}
			if f.Tag.Has("list") {
				paths = strings.Split(value, ",")
			}
			for i := range paths {
				paths[i] = absolute(paths[i])
			}
			value = strings.Join(paths, ",")
		}

		_, given := flagValue(args, "--"+f.Name)
		if len(f.Envs) > 0 && (given || f.Name == "data" || value != fmt.Sprint(f.Target)) {
			env[f.Envs[0]] = value
		}
	}
	return service, nil
}

// defaultConfig returns the file that a service in a folder reads if it is given none. That may be an empty one, which
// keeps a command from reading the otpd.yaml of the folder in which it is typed.
func defaultConfig(dir string) string {
	for _, path := range []string{filepath.Join(dir, "otpd.yaml"), "/etc/otpd/otpd.yaml"} {
		if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
			return path
		}
	}
	return os.DevNull
}

// setVariables changes the environment until undo is called. It skips a value with a zero byte.
func setVariables(env map[string]string) (undo func()) {
	var undos []func() error
	for name, value := range env {
		if old, ok := os.LookupEnv(name); ok {
			undos = append(undos, func() error { return os.Setenv(name, old) })
		} else {
			undos = append(undos, func() error { return os.Unsetenv(name) })
		}
		_ = os.Setenv(name, value)
	}

	return func() {
		for _, f := range undos {
			_ = f() // the name and the value were valid before
		}
	}
}
