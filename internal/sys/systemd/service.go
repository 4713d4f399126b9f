// Package systemd reads how a unit file starts a program. It needs no running systemd.
//
// It knows the settings ExecStart, Environment, EnvironmentFile and WorkingDirectory, also in drop-ins, as
// systemd.exec(5) and systemd.service(5) describe them. It refuses most specifiers rather than guess their values.
package systemd

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/otpd/otpd/internal/sys/userfile"
)

// Service is how a unit starts its program.
type Service struct {
	Unit string   // the path of the unit file
	Args []string // without the program
	Env  map[string]string
	Dir  string
}

// Find returns the service that has the name of a program and starts that very file, or nil. It looks in
// /etc/systemd/system, or in the first folder of SYSTEMD_UNIT_PATH. Errors quote no values, which may be secrets.
func Find(program string) (*Service, error) {
	folder := "/etc/systemd/system"
	if list := filepath.SplitList(os.Getenv("SYSTEMD_UNIT_PATH")); len(list) > 0 {
		folder = cmp.Or(list[0], folder)
	}

	name := filepath.Base(program)
	path := filepath.Join(folder, name+".service")
	u, err := readUnit(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}

	unknown := u.expandSpecifiers(name)
	command := words(u.last("ExecStart"))
	if len(command) == 0 || !sameFile(strings.TrimLeft(command[0], "-+!"), program) {
		return nil, nil
	}
	if unknown != "" {
		return nil, fmt.Errorf("%s: %s has a specifier other than %%S, %%E, %%N and %%%%", path, unknown)
	}

	env, err := u.environment()
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	dir := cmp.Or(strings.TrimPrefix(u.last("WorkingDirectory"), "-"), "/")
	return &Service{Unit: path, Args: expandVariables(command[1:], env), Env: env, Dir: dir}, nil
}

func sameFile(a, b string) bool {
	one, errOne := os.Stat(a)
	other, errOther := os.Stat(b)
	return errOne == nil && errOther == nil && os.SameFile(one, other)
}

// readUnit reads a unit file, and then its drop-ins in the order of their names.
func readUnit(path string) (unit, error) {
	dropIns, err := os.ReadDir(path + ".d")
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}

	files := []string{path}
	for _, entry := range dropIns {
		if strings.HasSuffix(entry.Name(), ".conf") {
			files = append(files, filepath.Join(path+".d", entry.Name()))
		}
	}

	u := unit{}
	for _, file := range files {
		text, err := userfile.Read(file, userfile.Config)
		if err != nil {
			return nil, err
		}
		u.add(string(text))
	}
	return u, nil
}

var specifier = regexp.MustCompile(`%[%a-zA-Z]`)

// expandSpecifiers returns the name of a setting that has an unknown specifier, or "".
func (u unit) expandSpecifiers(name string) (unknown string) {
	known := map[string]string{"%%": "%", "%S": "/var/lib", "%E": "/etc", "%N": name}
	for _, key := range []string{"ExecStart", "Environment", "EnvironmentFile", "WorkingDirectory"} {
		for i, value := range u[key] {
			u[key][i] = specifier.ReplaceAllStringFunc(value, func(found string) string {
				if known[found] == "" {
					unknown = key
				}
				return known[found]
			})
		}
	}
	return unknown
}

// environment returns the unit's variables. Those from files win, wherever the unit names the files.
func (u unit) environment() (map[string]string, error) {
	env := map[string]string{}
	for _, line := range u["Environment"] {
		for _, assignment := range words(line) {
			if name, value, ok := strings.Cut(assignment, "="); ok && variableName.MatchString(name) {
				env[name] = value
			}
		}
	}

	for _, line := range u["EnvironmentFile"] {
		pattern, optional := strings.CutPrefix(line, "-")
		files, _ := filepath.Glob(pattern)
		if len(files) == 0 { // reading it tells a missing file from a forbidden folder
			files = []string{pattern}
		}

		for _, file := range files {
			text, err := userfile.Read(file, userfile.Config)
			if optional && errors.Is(err, fs.ErrNotExist) {
				continue
			}
			if err != nil {
				return nil, err
			}
			maps.Copy(env, parseEnvironment(string(text)))
		}
	}
	return env, nil
}

var reference = regexp.MustCompile(`\$\$|\$\{\w+\}`)

// expandVariables replaces ${NAME} within an argument, and an argument $NAME by the words of that variable.
func expandVariables(args []string, env map[string]string) (expanded []string) {
	for _, arg := range args {
		if name, ok := strings.CutPrefix(arg, "$"); ok && variableName.MatchString(name) {
			expanded = append(expanded, words(env[name])...)
			continue
		}

		expanded = append(expanded, reference.ReplaceAllStringFunc(arg, func(found string) string {
			if found == "$$" {
				return "$"
			}
			return env[strings.Trim(found, "${}")]
		}))
	}
	return expanded
}
