package daemon

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/otpd/otpd/database/sqldb"
)

// A game that is started without its settings listens on loopback, where a proxy may still send everybody. So
// production records the settings that restrain players, and such a start on its data inherits them.

// restraints returns pointers to the inherited settings, by key. None of them may be a secret.
func (c *Config) restraints() map[string]any {
	return map[string]any{
		"interests":   &c.Interests,
		"no_relocate": &c.NoRelocate,
		"version":     &c.Version,
		"per_address": &c.PerAddress,
		"heartbeat":   &c.Heartbeat,
		"linger":      &c.Linger,
		"budget":      &c.Budget,
		"proxies":     &c.Proxies, // or the game would take all players for programs on this machine
	}
}

// inherit sets the restraints of a record, except for those that have a source, and describes what has changed. It
// skips the keys of later releases.
func (c *Config) inherit(record string, given Sources) (changes string, err error) {
	if record == "" {
		return "", nil
	}
	var values map[string]json.RawMessage
	if err := json.Unmarshal([]byte(record), &values); err != nil {
		return "", err
	}

	var changed []string
	settings := c.restraints()
	for _, key := range slices.Sorted(maps.Keys(settings)) {
		if values[key] == nil || given[key] != "" {
			continue
		}

		setting := reflect.ValueOf(settings[key]).Elem()
		before := setting.Interface()
		if err := json.Unmarshal(values[key], settings[key]); err != nil {
			return "", fmt.Errorf("%s: %w", key, err)
		}
		if key == "interests" && c.Interests != "disabled" { // 0.7.0 has recorded "any" where nobody chose it
			setting.Set(reflect.ValueOf(before))
		}
		if setting.Interface() != before {
			changed = append(changed, fmt.Sprintf("%s=%v", key, setting))
		}
	}
	return strings.Join(changed, " "), nil
}

// inheritRestraints applies the record of production to this start, and warns of it.
func (d *Daemon) inheritRestraints(record string) error {
	changes, err := d.cfg.inherit(record, d.game.Sources)
	if err != nil {
		return fmt.Errorf("db: cannot read the settings with which %s has run in production: "+
			"start with those settings, or with --dev: %w", d.cfg.Data, err)
	}
	d.inherited = record

	const forgotten = "this data has run in production, but the settings are only local: were they forgotten?"
	if record == "" {
		d.log.Warn(forgotten+" An earlier release has not recorded them, so players may now be allowed more",
			"data", d.cfg.Data)
		return nil
	}
	d.log.Warn(forgotten, "data", d.cfg.Data, "inherited", changes)
	return nil
}

// recordProduction marks the data, unless the daemon is in dev mode. perAddress is the only restraint that can have
// changed since the start.
func (d *Daemon) recordProduction(ctx context.Context, perAddress int) {
	if d.cfg.Dev {
		return
	}

	usage := sqldb.Usage{Production: true, LedgerKeep: d.givenLedgerKeep()}
	if d.cfg.agents() > 0 { // the settings of other daemons restrain nobody
		cfg := d.cfg
		cfg.PerAddress = perAddress
		record, _ := json.Marshal(cfg.restraints()) // it cannot fail
		usage.Settings = string(record)
	}
	d.recordUsage(ctx, usage)
}

// LacksSettings reports whether the daemon runs on production data, in a dev mode that nobody has asked for.
func (d *Daemon) LacksSettings() bool { return d.guard == handsOff }
