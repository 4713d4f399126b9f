package main

import (
	"bytes"
	"errors"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/goccy/go-yaml"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/commands"
	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/rig/tier"
)

// deployed is an example in the folder deploy.
func deployed(t *testing.T, name string) []byte {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("..", "..", "deploy", name))
	require.NoError(t, err)
	return text
}

// accepts fails the test unless `otpd run` takes these arguments and environment variables, all of which must be settings.
func accepts(t *testing.T, env map[string]string, args ...string) daemon.Config {
	t.Helper()
	for name, value := range env {
		if strings.HasPrefix(name, "OTPD_") {
			require.Contains(t, daemon.Default(), "("+name+")", "there is no such setting")
			t.Setenv(name, value)
		}
	}
	c, _, err := parse(append([]string{"run"}, args...))
	require.NoError(t, err)
	require.NoError(t, c.Run.Validate())
	require.True(t, c.Run.Cluster)
	return c.Run.Config
}

func TestDeployedByCompose(t *testing.T) {
	var file struct {
		Daemon struct {
			Grace string `yaml:"stop_grace_period"`
		} `yaml:"x-daemon"`
		Services map[string]struct {
			Environment map[string]string
			Volumes     []string
		}
	}
	variable := regexp.MustCompile(`\$\{\w+:-([^}]*)\}`) // with its default
	secret := regexp.MustCompile(`\$\{(TOKEN|PASSWORD):\?[^}]*\}`)
	text := secret.ReplaceAll(deployed(t, "compose.yaml"), []byte("given"))
	require.NotRegexp(t, `\$\{(TOKEN|PASSWORD)`, string(text), "a secret must have no default")

	require.NoError(t, yaml.Unmarshal(variable.ReplaceAll(text, []byte("$1")), &file))
	for _, name := range []string{"one", "two"} {
		t.Run(name, func(t *testing.T) {
			c := accepts(t, file.Services[name].Environment)
			require.Equal(t, (c.Drain + leaves).String(), file.Daemon.Grace)
			require.Contains(t, file.Services[name].Volumes, name+":/data", "its backups must outlive the container")
		})
	}
}

// leaves is how long a daemon may take after the time for its players.
const leaves = commands.EndTime / 3

func TestDeployedByKubernetes(t *testing.T) {
	type variable struct{ Name, Value string }
	type object struct {
		Data map[string]string
		Spec struct {
			Template struct {
				Spec struct {
					Grace      float64 `yaml:"terminationGracePeriodSeconds"`
					Containers []struct{ Env []variable }
				}
			}
		}
	}
	require.NotContains(t, string(deployed(t, "kubernetes.yaml")), "OTPD_BUS_TOKEN:", "the operator makes the secret")
	env := map[string]string{"OTPD_DB": "postgres://postgres/otpd", "OTPD_BUS_TOKEN": "given"}
	env["OTPD_BACKUP_PUBLIC_KEY"], _ = newBackupKeys(t)
	var grace float64
	for in := yaml.NewDecoder(bytes.NewReader(deployed(t, "kubernetes.yaml"))); ; {
		var o object
		if err := in.Decode(&o); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			require.NoError(t, err)
		}
		maps.Copy(env, o.Data)
		for _, c := range o.Spec.Template.Spec.Containers {
			grace = o.Spec.Template.Spec.Grace
			for _, v := range c.Env {
				env[v.Name] = strings.NewReplacer("$(IP)", "fd00::1", "$(POD)", "otpd-0").Replace(v.Value)
			}
		}
	}

	c := accepts(t, env)
	require.Equal(t, (c.Drain + leaves).Seconds(), grace)
	require.NotEmpty(t, c.BackupTo, "a pod's disk vanishes with its backups")
}

func TestDeployedBySystemd(t *testing.T) {
	tier.Integration(t)
	unit := string(deployed(t, "otpd.service"))
	config := "--config=" + filepath.Join("..", "..", "deploy", "otpd.yaml")
	unchanged := start(t, nil, otpd(t), "config", "check", config)
	require.NotZero(t, unchanged.wait())
	require.Contains(t, unchanged.errs.String(), "a cluster needs bus_token")

	c := accepts(t, nil, config, "--bus-token=given")
	require.Contains(t, unit, "\nTimeoutStopSec="+strings.TrimSuffix((c.Drain+leaves).String(), "s")+"\n")
	require.Contains(t, unit, "otpd run --config=/etc/otpd/otpd.yaml\n")

	path := filepath.Join(t.TempDir(), "otpd.service")
	require.NoError(t, os.WriteFile(path, []byte(strings.ReplaceAll(unit, "/usr/local/bin/otpd", otpd(t))), 0o600))
	out, err := exec.Command("systemd-analyze", "verify", path).CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.Empty(t, string(out))
}
