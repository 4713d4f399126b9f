package calendar_test

import (
	"archive/zip"
	"go/build"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/calendar"
)

var noZones = []string{
	"", "Local", "localtime", "posixrules", "right/Europe/Berlin", "Europe", "Europe/", "Europe//Berlin",
	"Europe/./Berlin", "../Europe/Berlin", "/Europe/Berlin", "Europe/Berlin\n", "Europe/Berlin\x00", "Mars/Olympus",
	"Etc/GMT-9999", "+25:00", "zone.tab", strings.Repeat("A/", 1<<16),
}

func TestPlayerZoneIsUTCForAnythingButAZone(t *testing.T) {
	for _, name := range noZones {
		require.Same(t, time.UTC, calendar.PlayerZone(name), "%.40q", name)
	}
}

func TestEachZoneThatGoKnowsIsFoundAndReadOnce(t *testing.T) {
	all, err := zip.OpenReader(filepath.Join(build.Default.GOROOT, "lib", "time", "zoneinfo.zip"))
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, all.Close()) })

	require.Greater(t, len(all.File), 500)
	for _, file := range all.File {
		zone := calendar.PlayerZone(file.Name)
		require.Equal(t, file.Name, zone.String())
		require.Same(t, zone, calendar.MustZone(file.Name))
	}
}

func FuzzPlayerZone(f *testing.F) {
	for _, name := range append(noZones, "Europe/Berlin", "Europe/BERLIN", "Etc/GMT-14") {
		f.Add(name)
	}
	f.Fuzz(func(t *testing.T, name string) {
		zone := calendar.PlayerZone(name)
		require.NotSame(t, time.Local, zone)
		require.Contains(t, []string{name, "UTC"}, zone.String())
		require.True(t, new(calendar.Day).Turn(time.Unix(1_800_000_000, 0), zone))
	})
}
