package sim

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/ai/groups"
	"github.com/otpd/otpd/ai/jobs"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/uberdog/auth/accounts"
)

// The town's game is written as its author would, with packages ai, accounts, jobs and groups.

// Square is the root of the town.
type Square struct{ do.Object }

// Cellar goes by itself, since no player enters it.
type Cellar struct {
	do.Object `do:"autodelete=1s"`
}

// Parcel is a row that a handler inserts.
type Parcel struct {
	do.Object
	From do.ID `do:"required,db"`
}

// Hero is in the world while its account is logged in. Cheer and Dig need no database.
type Hero struct {
	do.Object
	Account do.ID                     `do:"required,db,unique"`
	Gold    int64                     `do:"required,db,index,ownrecv"`
	Wood    []uint32                  `do:"required,db"`
	Cheers  uint32                    `do:"ram,broadcast"`
	Cheer   do.Call[struct{}, uint32] `do:"ownsend"`
	Dig     do.Call[struct{}, uint32] `do:"ownsend"`
	Who     do.Call[struct{}, uint32] `do:"ownsend"`
	Post    do.Call[struct{}, uint32] `do:"ownsend"`
	Work    do.Call[struct{}, uint32] `do:"ownsend"`
	Rank    do.Call[struct{}, uint32] `do:"ownsend"`
}

var inSquare = do.Location{Parent: do.WellKnown(10), Zone: 1}

const (
	shiftJob = "shift"
	guild    = "guild"
	// guildSize is how many accounts join and leave the guild.
	guildSize = 4
)

func (t *town) classes(g *program) (r *do.Registry, err error) {
	if r = do.NewRegistry(); t.annex != nil {
		err = t.annex.register(r, g)
	}
	return r, errors.Join(err, auth.Register(r), jobs.Register(r), groups.Register(r), r.Class(Square{}), r.Class(Cellar{}), r.Class(Parcel{}), r.Class(Hero{}))
}

type heroAI struct {
	Hero
	g *program
}

func (h *heroAI) OnCheer(struct{}) (uint32, error) {
	h.Cheers++
	return h.Cheers, nil
}

func (h *heroAI) OnDig(struct{}) (uint32, error) {
	h.g.t.met.Cellars++
	return 0, h.g.repo.Create(do.New[Cellar](), inSquare)
}

// OnWho is OnCheer after reading all heroes.
func (h *heroAI) OnWho(struct{}) (uint32, error) {
	if len(ai.FindAll[Hero](h.g.repo)) == 0 {
		return 0, errNo
	}
	return h.OnCheer(struct{}{})
}

// OnPost holds the hero until the database has answered.
func (h *heroAI) OnPost(struct{}) (uint32, error) {
	h.Gold--
	p := do.New[Parcel]()
	p.From = h.ID()
	_, err := ai.Insert(h.g.repo, p)
	return 0, err
}

func (h *heroAI) OnWork(ctx context.Context, _ struct{}) (uint32, error) {
	t := h.g.t
	key := t.w.unique("shift")
	_, err := jobs.Add(ctx, h.g.repo, shiftJob, key, 0)
	if err == nil {
		t.shifts = append(t.shifts, key)
	}
	return 0, err
}

func (h *heroAI) OnRank(ctx context.Context, _ struct{}) (uint32, error) {
	n, err := ai.Count[Hero](ctx, h.g.repo, ai.Where("Gold", ">", h.Gold))
	return uint32(n), err
}

func (g *program) main(ctx context.Context) error {
	r, err := g.t.classes(g)
	if err = errors.Join(err, accounts.Register(r), r.BehaveAs(do.SideAI, func() *heroAI { return &heroAI{g: g} })); err != nil {
		return err
	}
	cfg := ai.Config{Registry: r, Name: g.name, Role: g.role, Build: "sim"}
	if g.role != "" || g.t.annex != nil {
		cfg.Restore, cfg.RestoreAtStart = g.restore, true
	}
	repo, err := ai.Connect(ctx, cfg)
	if err != nil {
		return err
	}
	g.repo = repo
	if g.role != "" {
		_, err = accounts.Serve(repo, accounts.Config{
			Params: accounts.Cheap(), Hashes: 2, Authenticator: accounts.Anybody(), Sessions: g.t.policy, Objects: g.heroOf, Log: g.Log(nil),
		})
	}
	if err = errors.Join(err, g.work()); err != nil {
		repo.Close()
		return err
	}
	repo.Every(700*time.Millisecond, g.runGuild)
	if g.t.annex != nil {
		g.t.annex.start(g)
	}
	return repo.Run(ctx)
}

func (g *program) restore(ctx context.Context, r *ai.Repository) (err error) {
	if g.repo = r; g.role != "" && !r.Runs(inSquare.Parent) { // it may run before Connect returns
		err = r.CreateWait(ctx, do.New[Square](), ai.Place{ID: inSquare.Parent})
	}
	if err == nil && g.t.annex != nil {
		err = g.t.annex.restore(ctx, g)
	}
	return err
}

func (g *program) heroOf(ctx context.Context, who auth.Identity) ([]ai.Place, error) {
	rows, err := ai.Query[Hero](ctx, g.repo, "Account", who.Account, 1)
	place := ai.Place{At: inSquare}
	if len(rows) > 0 {
		place.ID = rows[0].ID
	} else if err == nil {
		h := do.New[Hero]()
		h.Account = who.Account
		place.ID, err = g.repo.CreateStored(ctx, h, ai.Place{})
	}
	if err == nil {
		g.t.w.trace.names[place.ID] = "hero of " + who.Name
	}
	return []ai.Place{place}, err
}

func (g *program) work() error {
	w, err := jobs.NewWorker(g.repo, jobs.Config{Lease: 1500 * time.Millisecond, Log: g.Log(nil)})
	if err != nil {
		return err
	}
	err = jobs.Handle(w, shiftJob, jobs.Policy{Attempts: 20, Longest: time.Second}, func(ctx context.Context, task jobs.Task, _ int) error {
		if task.Attempt > 1 {
			g.t.met.JobsAgain++
		}
		if err := g.repo.Sleep(ctx, time.Duration(g.t.w.within(2*second))); err != nil {
			return err
		}
		g.t.worked[task.Key] = true
		return nil
	})
	w.Start()
	return err
}

func guildMember(i int) do.ID { return do.WellKnown(100 + uint64(i)) }

// runGuild changes the guild at random. Any of that may fail.
func (g *program) runGuild(ctx context.Context) error {
	w, group := g.t.w, groups.Named(g.repo, guild)
	switch n := w.rand.IntN(10); {
	case !w.playing:
	case n < 3:
		_ = group.Create(ctx, 0)
	case n < 4:
		_ = group.Delete(ctx)
	case n < 6:
		_ = group.Remove(ctx, guildMember(w.rand.IntN(guildSize)))
	default:
		_ = group.Add(ctx, guildMember(w.rand.IntN(guildSize)))
	}
	return nil
}

// audit checks that all jobs are done, and that nothing stays of the guild when it has been deleted and swept.
func (g *program) audit(ctx context.Context) error {
	for _, key := range g.t.shifts {
		if job, err := jobs.Find(ctx, g.repo, shiftJob, key); err != nil || job.State != jobs.Done || !g.t.worked[key] {
			return fmt.Errorf("the job %s is %q after %d attempts (%v), and has run: %t", key, job.State, job.Tries, err, g.t.worked[key])
		}
	}
	group := groups.Named(g.repo, guild)
	for left := 1; left > 0; { // each of these calls sweeps
		if err := group.Create(ctx, 0); err != nil && !errors.Is(err, ai.CodeExists) {
			return err
		}
		err := group.Delete(ctx)
		if err == nil {
			left, err = ai.Count[groups.AccountGroup](ctx, g.repo)
		}
		if err != nil {
			return err
		}
	}
	for i := range guildSize + 1 {
		if of, err := groups.Of(ctx, g.repo, guildMember(i)); err != nil || len(of) > 0 {
			return fmt.Errorf("an account is in %d groups: %v", len(of), err)
		}
	}
	if n, err := ai.Count[groups.GroupMember](ctx, g.repo); err != nil || n > 0 {
		return fmt.Errorf("%d memberships are left of groups that are gone: %v", n, err)
	}
	for row, err := range ai.List[auth.Account](ctx, g.repo) {
		if err != nil {
			return err
		}
		if !row.Object.Holder.IsZero() {
			return fmt.Errorf("the account %s is held by a session that has ended", row.Object.Name)
		}
	}
	return nil
}
