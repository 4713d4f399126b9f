package daemon

import (
	"context"
	"errors"
	"reflect"
	"time"
)

// lookEvery is how often the certificate's files are checked. A failure is reported only after several checks, because the files
// are replaced one after the other.
const (
	lookEvery   = time.Minute
	looksFailed = 2
)

// change is a request to apply a configuration, with a channel for the answer.
type change struct {
	cfg    Config
	answer chan error
}

// Reload applies those settings of cfg that can change while the daemon runs, and reads their files again. Other differences from
// the configuration at the start are logged. After an error nothing has changed.
func (d *Daemon) Reload(ctx context.Context, cfg Config) error {
	c := change{cfg, make(chan error, 1)}
	select {
	case d.changes <- c:
	case <-d.ended:
		return errors.New("the daemon has ended")
	case <-ctx.Done():
		return ctx.Err()
	}
	select {
	case err := <-c.answer:
		return err
	case <-d.ended:
		return errors.New("the daemon has ended")
	}
}

// keep is the goroutine that applies changes: on request, and when the certificate was renewed.
func (d *Daemon) keep(ctx context.Context, look <-chan time.Time) error {
	now, failed := d.given, 0
	for {
		select {
		case <-ctx.Done():
			return nil
		case c := <-d.changes:
			err := d.change(ctx, c.cfg)
			if err == nil {
				now = c.cfg
			}
			c.answer <- err
		case <-look:
			fresh, err := d.renewed(now)
			if err == nil && fresh != nil {
				err = d.show(fresh)
			}
			if err == nil {
				failed = 0
				continue
			}
			if failed++; failed == looksFailed {
				d.log.Error("cannot use the renewed certificate, still serving the previous one: fix its files",
					"until", d.cert.Load().until.UTC().Format(time.DateTime), "err", err)
			}
		}
	}
}

// change checks everything before it changes anything.
func (d *Daemon) change(ctx context.Context, cfg Config) error {
	if err := cfg.Validate(); err != nil {
		return err
	}
	fresh, err := d.renewed(cfg)
	if err != nil {
		return err
	}
	if cfg.Schema != "" {
		schema, err := d.readSchema(cfg.Schema)
		if err != nil {
			return err
		}
		if err := d.offerSchema(ctx, cfg.Schema, schema); err != nil {
			return err
		}
	}
	for _, a := range d.agents {
		a.SetPerAddress(cfg.PerAddress)
	}
	for _, key := range fixed(d.given, cfg) {
		d.log.Warn("this setting has changed, and needs a restart", "key", key)
	}
	if fresh == nil {
		return nil
	}
	return d.show(fresh)
}

// fixed returns the keys in which two configurations differ and that cannot change while the daemon runs.
func fixed(one, other Config) (keys []string) {
	a, b := reflect.ValueOf(one), reflect.ValueOf(other)
	for i := range a.NumField() {
		tag := a.Type().Field(i).Tag
		if _, live := tag.Lookup("live"); !live && !a.Field(i).Equal(b.Field(i)) {
			keys = append(keys, tag.Get("yaml"))
		}
	}
	return keys
}
