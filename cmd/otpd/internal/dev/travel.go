package dev

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"time"

	"github.com/otpd/otpd/internal/daemon"
)

// copyDir is the data directory for Config.Now. claimFolder removes it.
const copyDir = buildDir + "/copy"

var errTravelsWithPostgres = errors.New("--now copies the SQLite database in " + dataDir +
	", and never runs on PostgreSQL or another database that the setting db names: " +
	"take db out of " + configFile + " and of the environment, and set OTPD_DB only in production")

// clockLog matches the line in which the game says that it has taken the world's time.
var clockLog = regexp.MustCompile(`^\S+ WRN this machine's clock differs from the world's time`)

// travel copies the world, and changes the settings so that the daemon writes nothing outside of that copy. It returns
// the world's offset from the machine's clock.
func (s *session) travel(ctx context.Context, settings *daemon.Config) (time.Duration, error) {
	if err := daemon.CopyForTravel(ctx, dataDir, copyDir); err != nil {
		return 0, fmt.Errorf("--now: copy %s: %w", dataDir, err)
	}
	s.data = copyDir
	settings.Data, settings.Record = copyDir, ""
	settings.BackupEvery, settings.BackupDir, settings.BackupTo, settings.BackupKey = 0, "", "", ""

	// The minutes of a first build must not pass in the world. The next one is quick, and reports any errors.
	s.say("Compiling the game. The clock starts a few seconds before the game does.")
	compile(ctx, s.Package, 0, s.Debug)

	s.say("It is %s in a copy of the world, which is thrown away at the end. Commands reach it with --data %s.",
		s.Now.Format("Monday 2006-01-02 15:04:05 MST"), filepath.FromSlash(copyDir))
	if s.Now.Before(time.Now()) {
		s.say("That is in the past, but the copy has today's data: nothing is undone, and its alarms keep their dates.")
	}
	return time.Until(s.Now), nil
}
