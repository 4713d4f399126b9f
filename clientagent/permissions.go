package clientagent

import (
	"fmt"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// verdict is the result of a check. It is zero if all is well. With a reason, the session ends. With only a code, the
// frame is refused, but the client is not to blame.
type verdict struct {
	reason wire.Reason
	code   wire.Code
	text   string
}

func (v verdict) ok() bool { return v.reason == 0 && v.code == 0 }

// fault returns a verdict that ends the session.
func fault(reason wire.Reason, format string, args ...any) verdict {
	return verdict{reason: reason, text: fmt.Sprintf(format, args...)}
}

// excuse returns a verdict that refuses a frame without punishing the client.
func excuse(code wire.Code, text string) verdict { return verdict{code: code, text: text} }

// target is the object of a client's frame.
type target struct {
	id        do.ID
	alias     uint32
	class     *do.Class
	k         *knownObject // nil for an UberDOG
	uberdog   bool
	anonymous bool
}

// channel returns the channel of the target.
func (t *target) channel() do.Channel {
	if t.uberdog {
		return do.UberDOG(t.id)
	}
	return do.ObjectChannel(t.id)
}

// permissions checks what clients send before it enters the cluster.
type permissions struct {
	*env
	schema  *schemas
	zones   *zones
	objects *objects
}

// resolve returns the object that a client refers to. It must be an UberDOG, or an object that the client sees, owns or
// was told about (rule 89). If the client knew the object until a moment ago, it is excused (rule 105). Otherwise it
// never knew it (reason 117).
func (pm *permissions) resolve(t *session, ref wire.Ref) (target, verdict) {
	if id, ok := ref.UberDOG(); ok {
		if b, ok := pm.schema.uberdogs[id]; ok {
			return target{id: id, class: b.class, uberdog: true, anonymous: b.anonymous}, verdict{}
		}
		return target{}, fault(wire.ReasonNoObject, "no UberDOG %s", id)
	}
	alias, _ := ref.Alias()
	if len(t.renamed) > 0 {
		renamed, ok := t.renamed[0][alias]
		if !ok {
			return target{}, excuse(wire.CodeDenied, "the object left")
		}
		alias = renamed
	}
	if k := t.known.get(alias); k != nil {
		if k.o.class == nil {
			k.o.class = pm.schema.class(k.o.number)
		}
		return target{id: k.o.id, alias: alias, class: k.o.class, k: k}, verdict{}
	}
	if p, ok := t.former(alias); ok && p.until > pm.now {
		if p.deleted {
			return target{id: p.id, alias: alias}, excuse(wire.CodeGone, "the object is gone")
		}
		return target{id: p.id, alias: alias}, excuse(wire.CodeDenied, "the object left")
	}
	if t.excusedUntil > pm.now { // the agent before may have known it
		return target{}, excuse(wire.CodeDenied, "the object left")
	}
	return target{}, fault(wire.ReasonNoObject, "no object %d", ref)
}
