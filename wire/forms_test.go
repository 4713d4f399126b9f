package wire

import (
	"fmt"
	"go/types"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/tools/go/packages"

	"github.com/otpd/otpd/do"
)

// localMessages never leave their process: a shell gives them to its own core. All other messages belong to the level.
// So does Tick, because the image of an object can contain one.
var localMessages = strings.Fields(`
	LevelIs JournalIs SessionOpened SessionFrames SessionClosed SessionDrained Flush Drain
	Mute Maintenance LocalAIs AgentSynced`)

// levelStructs returns what processes exchange, by the names that testdata/levels uses: the messages that are not
// local, all packets, and the structs inside of those.
func levelStructs() map[string]coded {
	all := map[string]coded{}
	for _, m := range messages {
		if !slices.Contains(localMessages, m.name) {
			all[fmt.Sprint(uint16(m.number), " ", m.name)] = m.empty()
		}
	}
	for _, p := range packets {
		all[fmt.Sprint(uint16(p.number), " ", p.name)] = p.empty()
	}

	for name, part := range partsIn(slices.Collect(maps.Values(all))) {
		if _, isMessage := part.(Body); !isMessage {
			all[name] = part
		}
	}
	return all
}

// partsIn returns the structs inside of the given ones, at any depth.
func partsIn(outer []coded) map[string]coded {
	parts := map[string]coded{}
	for ; len(outer) > 0; outer = outer[1:] {
		for name, part := range layoutOf(outer[0]).parts {
			if parts[name] == nil {
				parts[name] = part
				outer = append(outer, part)
			}
		}
	}
	return parts
}

// LevelLayouts returns the members of each struct of the level, and the names of codes and kinds of channels.
func LevelLayouts() map[string]string {
	forms := map[string]string{}
	for name, v := range levelStructs() {
		forms[name] = layoutOf(v).String()
	}
	for _, c := range Codes() {
		forms[fmt.Sprintf("code %d", c)] = c.Name()
	}
	for k := do.KindNone + 1; k <= do.KindAllClients; k++ {
		forms[fmt.Sprintf("kind of channel %d", k)] = k.String()
	}
	return forms
}

// LevelRequired returns how many members each struct of the level has when it is zero. The members after those are
// optional, so a reader must accept a struct without them.
func LevelRequired(t *testing.T) map[string]string {
	forms := map[string]string{}
	for name, v := range levelStructs() {
		// A message inside of another one cannot be encoded without a body.
		for _, member := range reflect.ValueOf(v).Elem().Fields() {
			if member.Type() == reflect.TypeFor[Message]() {
				member.Set(reflect.ValueOf(Message{To: []do.Channel{do.Control(0)}, Body: &Tick{}}))
			}
		}

		c := coder{mode: encoding}
		v.code(&c)
		require.NoError(t, c.err, name)
		forms[name] = fmt.Sprint(c.members)
	}
	return forms
}

// LevelConstants returns the values of the constants whose type a member of the level's structs has, such as OpKind.
func LevelConstants(t *testing.T) map[string]string {
	used := map[string]bool{"wire.LeaveReason": true}
	for _, v := range levelStructs() {
		for _, member := range reflect.VisibleFields(reflect.TypeOf(v).Elem()) {
			used[strings.TrimPrefix(member.Type.String(), "[]")] = true
		}
	}

	// LevelLayouts has the numbers of messages and the codes. A level is no form, and a client's link has no level.
	for _, name := range []string{"wire.Type", "wire.Code", "wire.Level", "wire.Reads"} {
		delete(used, name)
	}

	forms := map[string]string{}
	scope := ownScope(t)
	for _, name := range scope.Names() {
		if c, ok := scope.Lookup(name).(*types.Const); ok && used[types.TypeString(c.Type(), (*types.Package).Name)] {
			forms[name] = c.Val().String()
		}
	}
	return forms
}

// ownScope returns the declarations of this package.
func ownScope(t *testing.T) *types.Scope {
	t.Helper()
	loaded, err := packages.Load(&packages.Config{Mode: packages.NeedTypes | packages.NeedSyntax}, ".")
	require.NoError(t, err)
	require.Empty(t, loaded[0].Errors)
	return loaded[0].Types.Scope()
}

func TestEachStructIsFrozenLocalOrForClients(t *testing.T) {
	known := slices.Collect(maps.Values(levelStructs()))
	for _, m := range messages {
		if slices.Contains(localMessages, m.name) {
			known = append(known, m.empty())
		}
	}
	for _, f := range frames {
		known = append(known, f.empty())
	}

	covered := partsIn(known)
	for _, v := range known {
		covered[reflect.TypeOf(v).Elem().Name()] = v
	}

	scope, structs := ownScope(t), 0
	for _, name := range scope.Names() {
		declared, isType := scope.Lookup(name).(*types.TypeName)
		if !isType || types.NewMethodSet(types.NewPointer(declared.Type())).Lookup(declared.Pkg(), "code") == nil {
			continue
		}
		structs++
		// The header of a recording has a format of its own.
		assert.True(t, covered[name] != nil || name == "RecordingHeader", "nothing has a %s", name)
	}
	assert.Greater(t, structs, len(messages))
}

func TestLocalMessagesGoFromAShellToItsCore(t *testing.T) {
	structs, _ := sources(t)
	for _, name := range localMessages {
		assert.Regexp(t, "shell.* → its core$", structs[name].route, name)
	}
}
