package chaos

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/binding"
	"github.com/otpd/otpd/server"
)

const (
	seedsVariable = "OTPDTEST_SEEDS"

	// maxDowntime keeps the clock far from the last time that a message can have.
	maxDowntime = 366 * 24 * time.Hour

	// maxLinger bounds the wait for zones to sleep, since the game's ticks run meanwhile.
	maxLinger = 5 * time.Minute
)

// config is a valid Test with its defaults, and what its game declares.
type config struct {
	Test[any]

	actionNames []string // sorted
	roleNames   []string // in the order of rolesOf
	schema      *do.Schema
	arguments   map[string]reflect.Type // of messages, by names such as "Hero.Gain"
	linger      time.Duration           // for which zones and instances stay in memory without players

	keepsAccounts bool // see playSeed
}

func newConfig[T any](test Test[T]) (*config, error) {
	if err := test.validate(); err != nil {
		return nil, err
	}

	cfg := &config{
		Test:        test.untyped(),
		actionNames: slices.Sorted(maps.Keys(test.Actions)),
		arguments:   map[string]reflect.Type{},
	}
	for _, role := range rolesOf(test.Game()) {
		if err := cfg.addRole(role); err != nil {
			return nil, fmt.Errorf("Test.Game: role %q: %w", role.Name, err)
		}
	}

	_, err := cfg.clientRegistry()
	return cfg, err
}

func (test Test[T]) validate() error {
	switch {
	case test.Game == nil:
		return errors.New("Test.Game is missing")
	case test.Login == nil:
		return errors.New("Test.Login is missing")
	case len(test.Actions) == 0:
		return errors.New("Test.Actions is empty")
	case test.Check == nil:
		return errors.New("Test.Check is missing")
	case min(test.Seeds, test.Players, test.Steps) < 0:
		return errors.New("Test.Seeds, Players and Steps cannot be negative")
	case test.Downtime < 0 || test.Downtime > maxDowntime:
		return errors.New("Test.Downtime must be between 0 and a year")
	case slices.Contains(test.Allow, ""):
		return errors.New("Test.Allow has an empty text, which would allow every error")
	}

	for name, action := range test.Actions {
		if name == "" || action == nil {
			return fmt.Errorf("Test.Actions[%q]: an action needs a name and a function", name)
		}
	}
	return nil
}

// untyped returns the test with its defaults, and with each *T wrapped in an interface.
func (test Test[T]) untyped() Test[any] {
	login := func(ctx context.Context, p *Player) (*any, error) {
		me, err := test.Login(ctx, p)
		if me == nil && err == nil {
			err = errors.New("it has returned neither a value nor an error")
		}
		return new(any(me)), err
	}
	actions := Actions[any]{}
	for name, action := range test.Actions {
		actions[name] = func(ctx context.Context, p *Player, me *any) error { return action(ctx, p, (*me).(*T)) }
	}

	return Test[any]{
		Game: test.Game, Login: login, Actions: actions, Check: test.Check,
		Views: test.Views, Options: test.Options, Allow: test.Allow,
		Seeds:    cmp.Or(test.Seeds, 12),
		Players:  cmp.Or(test.Players, 4),
		Steps:    cmp.Or(test.Steps, 300),
		Downtime: cmp.Or(test.Downtime, 6*time.Hour),
	}
}

// rolesOf returns each role of a program as a game of its own.
func rolesOf(game server.Game) []server.Game {
	others := game.OtherRoles
	game.OtherRoles = nil
	return append([]server.Game{game}, others...)
}

func (c *config) addRole(role server.Game) error {
	name := cmp.Or(role.AI.Role, role.Name)
	if role.Name == "" || role.Classes == nil {
		return errors.New("a server.Game needs Name and Classes")
	}
	if slices.Contains(c.roleNames, name) {
		return errors.New("two games have this role: give each its own Name")
	}
	c.roleNames = append(c.roleNames, name)

	registry := do.NewRegistry()
	if err := role.Classes(registry); err != nil {
		return fmt.Errorf("register classes: %w", err)
	}
	if c.schema != nil && !slices.Equal(c.schema.Text(), registry.Schema().Text()) {
		return fmt.Errorf("its Classes differ from those of %s", c.roleNames[0])
	}
	c.schema = registry.Schema()

	for _, class := range c.schema.Classes() {
		c.linger = min(max(c.linger, class.Traits().Paged, class.Traits().AutoDelete), maxLinger)

		if behaviour := binding.BehaviourFor(registry, class.Name(), do.SideAI); behaviour != nil {
			if len(behaviour.Plan.Loads) > 0 {
				c.linger = max(c.linger, unloadTime)
			}
			for _, kind := range behaviour.Messages().Kinds {
				c.arguments[kind.String()] = kind.Arg
			}
		}
	}
	return nil
}

// unloadTime is enough for the target of a load field to be unloaded after the last logout.
const unloadTime = 25 * time.Second

func (c *config) clientRegistry() (*do.Registry, error) {
	registry := do.NewRegistry()
	if err := c.Game().Classes(registry); err != nil {
		return nil, fmt.Errorf("Test.Game: register classes: %w", err)
	}

	if c.Views != nil {
		if err := c.Views(registry); err != nil {
			return nil, fmt.Errorf("Test.Views: %w", err)
		}
	}
	return registry, nil
}

// allows reports whether Test.Allow has a part of a text.
func (c *config) allows(text string) bool {
	return slices.ContainsFunc(c.Allow, func(part string) bool { return strings.Contains(text, part) })
}

// parseSeeds reads "7" or "1-200". The empty text stands for the seeds from 1 to count.
func parseSeeds(text string, count int) (first, last uint64, err error) {
	if text == "" {
		return 1, uint64(count), nil
	}

	from, to, isRange := strings.Cut(text, "-")
	if !isRange {
		to = from
	}
	first, errFirst := strconv.ParseUint(from, 10, 63)
	last, errLast := strconv.ParseUint(to, 10, 63)
	if errFirst != nil || errLast != nil || last < first {
		return 0, 0, fmt.Errorf("%s=%s: write a seed such as 7, or a range such as 1-200", seedsVariable, text)
	}
	return first, last, nil
}
