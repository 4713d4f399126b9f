package ai

import (
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/aicore"
)

// In is [FindAll] for the objects in some zones directly below a parent, or in all of its zones if none is given. The parent need not be
// in this process. The cost depends on the number of results, not on the number of other objects.
func In[T any](r *Repository, parent do.ID, zones ...do.Zone) []*T {
	return repository.In[T](&r.core.State, parent, zones)
}

// Near is [FindAll] for the objects within a radius of obj, without obj itself, the nearest first. It looks in obj's zone, or on the whole
// grid if obj is on one whose parent is in this process. Distances are between the X and Y of the fields with the keyword position. The
// result is empty if obj has no position or is not here.
//
// obj counts with its present position, and the others with the one that was last saved or received: a new position of theirs counts
// after Save or Walk, or when the tick or handler has returned. The cost depends on the number of objects of the type within about three
// radii. The first call for a type, and for a radius of another power of two, looks at all objects of the type.
func Near[T any](r *Repository, obj *do.Object, radius float64) []*T {
	return aicore.Near[T](r.core, obj, radius)
}

// Runs reports whether this process is the AI of an object. The process also has the objects that it only owns or watches, and those are
// for their own AI to simulate.
func (r *Repository) Runs(id do.ID) bool { return r.core.Runs(id) }

// TakeZones makes this process the AI of all objects in some zones below a parent, and of all that are created there or move there
// later, as TakeOver does for one object. An object that arrives stays with its former AI for one round trip, and then enters here with
// all its values. Its events and calls are not lost meanwhile. An object that leaves stays with this AI until another one takes it.
//
// Wait of the result returns when the objects that were there have entered. Alter takes other zones instead, and Remove takes no more;
// neither gives anything back. Nothing stops two processes from taking the same zone: each object then goes to one of them.
func (r *Repository) TakeZones(parent do.ID, zones ...do.Zone) (Interest, error) {
	w, err := r.core.TakeZones(parent, zones...)
	if err != nil {
		return nil, err
	}
	return w, nil
}
