package gifts

import (
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/admin"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/operator/when"
	"github.com/otpd/otpd/internal/stored/receipt"
	"github.com/otpd/otpd/internal/stored/record"
	"github.com/otpd/otpd/internal/sys/sleep"
	"github.com/otpd/otpd/wire"
)

// Subject returns the routes of this package.
func Subject() admin.Subject {
	return admin.Subject{Title: "Gifts", Routes: []admin.Route{
		{
			Method: "POST", Path: "/objects/{id}/additions", Role: api.RoleSupport, Handle: addToOne,
			Summary: "Adds the amounts in `add` to an object, unless it has got the addition with the name `once`.",
		},
		{
			Method: "POST", Path: "/additions", Role: api.RoleDeveloper, Handle: addToMany,
			Summary: "The same for the objects of `class`, by `zone`, `field` and `value`. " +
				"Repeat it while it returns `next`.",
		},
	}}
}

const (
	maxAmounts = 100
	// additionLanes is how many objects get an addition at once. Their transactions share commits of the database.
	additionLanes = 64
	// An object is tried in so many rounds. The pause between them doubles, and the pauses add up to about 3 s.
	additionRounds = 7
	additionPause  = 50 * time.Millisecond
	// maxClockLead is how far the clock that has dated a name may be ahead of this daemon's.
	maxClockLead = 5 * time.Second
)

var additionName = regexp.MustCompile(`^[a-z0-9][a-z0-9._-]{0,63}$`)

// addition is what one request adds to the objects of exactly one class.
type addition struct {
	r       *admin.Request
	name    string
	dryRun  bool
	class   *do.Class
	addends []addend
	only    selection
	toMany  bool
	began   time.Time // the first use of the name; only for one object

	filing record.Filing // only for one object
}

func newAddition(r *admin.Request, asked *api.AddRequest, class *do.Class) (*addition, error) {
	a := &addition{r: r, name: strings.ToLower(asked.Once), dryRun: asked.DryRun, class: class}
	if !additionName.MatchString(a.name) && (a.name != "" || !a.dryRun) {
		return nil, admin.Errorf(http.StatusBadRequest,
			"once: %.70q is not a name such as outage-0412: use up to 64 of a-z, 0-9, '.', '_' and '-'", asked.Once)
	}
	if len(asked.Add) == 0 || len(asked.Add) > maxAmounts {
		return nil, admin.Errorf(http.StatusBadRequest, "add: name 1 to %d amounts, such as Gold=100", maxAmounts)
	}

	for _, text := range asked.Add {
		one, err := parseAddend(class, text)
		if err != nil {
			return nil, err
		}
		if err := r.MaySet(one.field); err != nil {
			return nil, err
		}
		a.addends = append(a.addends, one)
	}
	return a, r.CheckEditable(class)
}

// claimName refuses a name that stands for other amounts, or whose receipts may have expired.
func (a *addition) claimName() error {
	texts := make([]string, len(a.addends))
	for i := range a.addends {
		texts[i] = a.addends[i].String()
	}
	slices.Sort(texts)

	s := a.r.Server
	this := sqldb.Addition{Name: a.name, Began: s.Director.Now(), Digest: admin.Digest(fmt.Sprintf("%q", texts))}
	first, err := s.Database.FirstAddition(a.r.Context(), this, a.dryRun)
	if err != nil {
		return err
	}

	day := first.Began.UTC().Format(time.DateOnly)
	switch {
	case first.Digest != this.Digest:
		return admin.Errorf(http.StatusConflict,
			"the addition %s of %s has other amounts: use those, or a new name", a.name, day)
	case this.Began.Sub(first.Began) > receipt.Life:
		return admin.Errorf(http.StatusConflict,
			"the addition %s of %s is older than %s, so it is no longer known who has it",
			a.name, day, when.Format(receipt.Life))
	}

	a.began = first.Began
	return a.checkLoss()
}

// checkLoss refuses an addition whose receipts the database may have lost, while objects in memory have kept the
// amounts. The record of its name may be lost, too. So it needs a name that nobody can have used before.
func (a *addition) checkLoss() error {
	s := a.r.Server
	lost, err := s.Database.LastLoss(a.r.Context())
	if err != nil {
		return err
	}

	suffix := ".after-" + lost.UTC().Format("0102-1504")
	made := receipt.TimeOf(a.name)
	byFastClock := made.After(a.began.Add(maxClockLead)) // such a name may be of any age
	madeUpSince := !a.toMany && a.began.After(lost) && made.After(lost) && !byFastClock
	isNew := strings.HasSuffix(a.name, suffix) || madeUpSince
	if isNew || a.name == "" || s.Director.Now().Sub(lost) > receipt.Life {
		return nil
	}
	return admin.Errorf(http.StatusConflict, "the database has lost transactions at %s, so it is not known who has an "+
		"addition from before that. A new addition needs a name that ends in %s, and goes to all its objects",
		lost.UTC().Format(time.RFC3339), suffix)
}

// audited runs apply, with an entry in the audit log unless this is a dry run.
func (a *addition) audited(target string, asked *api.AddRequest, apply func() (result any, err error)) error {
	if a.dryRun {
		_, err := apply()
		return err
	}

	type entry struct {
		*api.AddRequest
		Result any `json:"result,omitempty"`
	}
	change := admin.Change{Action: "object add", Target: target, New: entry{asked, nil}, Filing: a.filing}
	return a.r.Audit(change, func(c *admin.Change) error {
		result, err := apply()
		c.New = entry{asked, result}
		if err != nil {
			return err
		}

		if counts, toMany := result.(api.AddCounts); toMany && counts.Added+counts.Failed == 0 {
			return admin.Unchanged("no object got it")
		}
		if text, _ := result.(string); text == admin.HadAlready {
			return admin.Unchanged("the object " + text)
		}
		return nil
	})
}

// delivery is an addition on its way to one object.
type delivery struct {
	api.ObjectRef
	state   deliveryState
	aborted int      // transactions
	changes []string // of the last attempt
	err     error    // of the last attempt
	inDoubt bool     // the last transaction may have been committed, although it was not confirmed
}

type deliveryState uint8

const (
	deliveryOpen    deliveryState = iota
	deliveryAdded                 // by this request
	deliveryHad                   // by another one
	deliveryPassed                // the object is gone, or is not selected
	deliveryAtLimit               // a field cannot take its amount
	deliveryFailed
)

// deliver gives the addition to some objects, and leaves none of them open. After an error, any of them may have it.
func (a *addition) deliver(all []*delivery) error {
	ctx := a.r.Context()
	for round := 0; ; round++ {
		if err := a.readReceipts(all); err != nil {
			return err
		}

		open := slices.DeleteFunc(slices.Clone(all), func(d *delivery) bool { return d.state != deliveryOpen })
		if len(open) == 0 || round == additionRounds {
			return giveUpDeliveries(open)
		}
		if round > 0 {
			sleep.For(ctx, additionPause<<(round-1))
		}

		if err := a.checkLoss(); err != nil {
			return err
		}

		admin.InLanesOf(ctx, additionLanes, len(open), func(i int) { a.try(open[i]) })
		if err := ctx.Err(); err != nil {
			return err
		}
	}
}

// giveUpDeliveries ends the deliveries that have failed because of their own objects, which must not hold up all
// later ones. Any other failure is returned.
func giveUpDeliveries(open []*delivery) error {
	for _, d := range open {
		switch {
		case errors.Is(d.err, wire.CodeConflict):
			d.err = admin.Errorf(http.StatusConflict, "the game has changed it during each attempt")
		case !errors.Is(d.err, wire.CodeDBError):
			return d.err
		}
		d.state = deliveryFailed
	}
	return nil
}

// readReceipts ends the deliveries that have a receipt, and counts the aborted transactions of the others. It also
// looks at objects that are at a limit, because another operator may just have brought them there.
func (a *addition) readReceipts(all []*delivery) error {
	unknown := slices.DeleteFunc(slices.Clone(all), func(d *delivery) bool {
		return d.state != deliveryOpen && d.state != deliveryAtLimit
	})
	for len(unknown) > 0 {
		ids := make([]do.ID, len(unknown))
		for i, d := range unknown {
			ids[i] = receipt.ID(a.name, d.ID, d.aborted)
		}
		outcomes, err := a.r.Server.Database.Outcomes(a.r.Context(), ids)
		if err != nil {
			return err
		}

		var aborted []*delivery
		for i, d := range unknown {
			switch committed, decided := outcomes[ids[i]]; {
			case committed && d.inDoubt:
				d.state = deliveryAdded
			case committed:
				d.state = deliveryHad
			case decided:
				d.aborted++
				d.inDoubt = false
				aborted = append(aborted, d)
			}
		}
		unknown = aborted
	}
	return nil
}

// try makes the attempts of one round. The delivery stays open if its failure may pass.
func (a *addition) try(d *delivery) {
	for range admin.MaxAttempts {
		d.state, d.err = a.attempt(d)
		if !errors.Is(d.err, wire.CodeConflict) {
			break
		}
	}

	switch {
	case d.state != deliveryOpen, mayPass(d.err):
	case admin.IsNotFound(d.err):
		d.state = deliveryPassed
	default:
		d.state = deliveryFailed
	}
}

// mayPass reports whether a request may succeed when it is repeated. The status covers the temporary codes. A conflict
// may pass because each attempt reads the object again, and CodeGone because a State that dies causes it.
func mayPass(err error) bool {
	return admin.ErrorOf(err).Status >= http.StatusInternalServerError || errors.Is(err, wire.CodeConflict) ||
		errors.Is(err, wire.CodeGone)
}

// attempt reads an object, and sets the sums unless its fields have changed meanwhile.
func (a *addition) attempt(d *delivery) (deliveryState, error) {
	o, err := a.read(d.ID)
	if err != nil {
		return deliveryOpen, err
	}
	if !a.only.includes(o) {
		return deliveryPassed, nil
	}

	d.ObjectRef = admin.Ref(a.r.Operator.Role, d.ID, o.Class, o.Fields)
	part, changes, err := a.sums(o)
	if err != nil {
		return deliveryAtLimit, err
	}
	d.changes = changes
	if a.dryRun {
		return deliveryAdded, nil
	}

	_, err = a.r.Bus().Ask(a.r.Context(), do.ObjectChannel(d.ID), func(context uint32) wire.Body {
		return &wire.DBTransact{Context: context, Tx: receipt.ID(a.name, d.ID, d.aborted), Parts: []wire.DBPart{part}}
	})
	switch {
	case err == nil:
		return deliveryAdded, nil
	case errors.Is(err, wire.CodeExists):
		return deliveryHad, nil
	}
	d.inDoubt = admin.OutcomeOf(err) == api.OutcomeUnknown
	return deliveryOpen, err
}

// read returns an object with the fields that the addition needs. Its State answers, since a row may lag behind.
func (a *addition) read(id do.ID) (*admin.Snapshot, error) {
	o, err := a.r.Entry(id)
	if err != nil {
		return nil, err
	}

	addsToRow := slices.ContainsFunc(a.addends, func(one addend) bool { return admin.OnlyInRow(one.field) })
	if addsToRow || (a.only.field != nil && admin.OnlyInRow(a.only.field)) {
		err = a.r.Server.AddRow(a.r.Context(), o)
	}
	return o, err
}

// sums returns what a transaction has to compare and set in an object, and describes the changes.
func (a *addition) sums(o *admin.Snapshot) (part wire.DBPart, changes []string, err error) {
	with := func(m fields.Map, f *do.Field, value []byte) fields.Map {
		return fields.Merge(m, fields.MapOf(fields.Pair{Number: f.Number, Value: value}))
	}

	part = wire.DBPart{DO: o.DO, Fields: fields.EmptyMap(), Expect: fields.EmptyMap()}
	for _, one := range a.addends {
		f := one.field
		value, changed := part.Fields.Get(f.Number)
		switch {
		case changed: // by an earlier amount
		case o.Value(f) != nil:
			value = o.Value(f)
			part.Expect = with(part.Expect, f, value)
		case f.Initial() != nil && f.Check(f.Initial()) == nil: // the database compares a missing value as this one
			value = f.Initial()
			part.Expect = with(part.Expect, f, value)
		default:
			value = f.Type.Zero()
			part.Absent = append(part.Absent, f.Number)
		}

		sum, change, err := one.addTo(value)
		if err != nil {
			return part, nil, err
		}
		part.Fields = with(part.Fields, f, sum)
		changes = append(changes, change)
	}
	return part, changes, nil
}

// interrupted returns the error of an addition that objects may or may not have got.
func (a *addition) interrupted(err error) error {
	if a.dryRun {
		return err
	}
	return admin.Errorf(http.StatusGatewayTimeout,
		"the addition %s was interrupted, and can be repeated: %v", a.name, err)
}

func addToOne(r *admin.Request) (any, error) {
	id, err := r.ID("id")
	if err != nil {
		return nil, err
	}
	var asked api.AddRequest
	if err := r.Decode(&asked); err != nil {
		return nil, err
	}
	if asked.Class+asked.Zone+asked.Field+asked.Value+asked.After != "" {
		return nil, admin.Errorf(http.StatusBadRequest, "an addition to one object takes no search")
	}

	o, err := r.Read(id)
	if err != nil {
		return nil, err
	}
	if !o.HasRow {
		return nil, admin.Errorf(http.StatusUnprocessableEntity, "%s is only in memory: set its fields instead", id)
	}
	a, err := newAddition(r, &asked, o.Class)
	if err != nil {
		return nil, err
	}
	if err := a.claimName(); err != nil {
		return nil, err
	}

	added := api.AddedToOne{Object: admin.Ref(r.Operator.Role, id, o.Class, o.Fields), DryRun: a.dryRun}
	a.filing = r.FilingOf(o)
	err = a.audited(id.String(), &asked, func() (any, error) {
		d := &delivery{ObjectRef: added.Object}
		if err := a.deliver([]*delivery{d}); err != nil {
			return nil, a.interrupted(err)
		}

		switch d.state {
		case deliveryAdded:
			added.Changes = d.changes
			return d.changes, nil
		case deliveryHad:
			added.Had = true
			return admin.HadAlready, nil
		case deliveryAtLimit:
			return nil, admin.Errorf(http.StatusUnprocessableEntity, "nothing was added: %v", d.err)
		}
		return nil, fmt.Errorf("nothing was added: %w", d.err)
	})
	return added, err
}
