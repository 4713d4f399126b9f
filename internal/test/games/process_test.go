package games

import (
	"context"
	"fmt"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/ai/jobs"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/aicore"
)

// process is one life of the program that runs a map.
type process struct {
	t      *table
	name   string
	realm  int
	began  time.Time
	repo   *ai.Repository
	worker *jobs.Worker // nil in a game without jobs
	mover  *handler     // that is inside of Move, where OnBeforeLeave runs; nil: none
}

// start starts the process of a map, unless it runs, and returns it.
func (t *table) start(realm int) *process {
	realm %= realms
	if p := t.processes[realm]; p != nil {
		return p
	}

	role := fmt.Sprint("map", realm)
	p := &process{t: t, name: t.newName(role), realm: realm}
	registry, err := classes(p)
	t.must(err)

	t.w.SetLink(p.name, link(t.game.Lag[realm]))
	p.repo, err = ai.Connect(p.context(), ai.Config{
		Registry: registry, Name: p.name, Role: role, Grace: time.Hour, Restore: p.restore, RestoreAtStart: true,
	})
	t.must(err)

	if uses[Job](t.game) {
		p.work()
	}

	p.began = t.w.Now()
	t.processes[realm] = p
	t.note("%s has started", p.name)

	return p
}

// context returns what the process connects with.
func (p *process) context() context.Context {
	ctx := p.t.w.Context(p.name)
	if !p.t.game.Production {
		return ctx
	}

	return repository.WithHost(ctx, productionHost{repository.HostOf(ctx).(testHost)})
}

// testHost is what an AI asks of otpdtest.
type testHost interface {
	repository.Host
	Borrowing() aicore.Borrowing
	PrefersRows() bool
}

// productionHost turns dev mode off.
type productionHost struct{ testHost }

func (productionHost) InProduction() bool { return true }

func (p *process) restore(ctx context.Context, r *ai.Repository) error {
	aicore.Of(r).Config.AlwaysSkims = true // a game is too short to get there

	if !r.Runs(realmID(p.realm)) {
		realm := &realmAI{p: p}
		if uses[Stroll](p.t.game) {
			realm.Ground = ground
		}

		if err := r.CreateWait(ctx, realm, ai.Place{ID: realmID(p.realm)}); err != nil {
			return err
		}
	}

	p.t.restored[p.realm] = true

	return nil
}

// work starts the worker for the verb Job. What a job does before its last wait may repeat, so each attempt is an order
// of its own.
func (p *process) work() {
	var err error
	p.worker, err = jobs.NewWorker(p.repo, jobs.Config{Lease: 3 * time.Second, Log: p.t.w.Log(p.name)})
	p.t.must(err)

	policy := jobs.Policy{Attempts: 2, Backoff: 100 * time.Millisecond}
	p.t.must(jobs.Handle(p.worker, "script", policy, func(ctx context.Context, _ jobs.Task, n int) error {
		job := p.t.orders[n]
		job.runs++
		attempt := p.t.order("an attempt of "+job.String(), job.script)
		job.attempts = append(job.attempts, attempt)
		_, err := p.perform(ctx, attempt, scope{cell: job.cell})

		return err
	}))

	p.worker.Start()
}

// newChest returns a behaviour to create, and the chest in it.
func (p *process) newChest() (any, *Chest) {
	if p.t.hasLeaveHooks {
		c := &leavingChestAI{chestAI{b: behaviour{p: p}}}
		return c, &c.Chest
	}

	c := &chestAI{b: behaviour{p: p}}

	return c, &c.Chest
}

// create spreads objects over the partitions, and so over the shards.
func (p *process) create(obj any, at do.Location) error {
	p.t.created++
	return p.repo.CreateAs(obj, ai.Place{At: at, Partition: do.Partition(1 + p.t.created%4)})
}
