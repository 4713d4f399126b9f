package admin

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/wire"
)

type Sample struct {
	do.Object
	Big    int64                 `do:"required,broadcast,min=-1,max=9007199254740993"`
	Angle  float32               `do:"required,broadcast,as=int16,scale=10,min=0.5,max=90"`
	Wait   time.Duration         `do:"required,clrecv,max=1s,default=1ms"`
	Colour string                `do:"required,ownrecv,oneof=red|12,default=red"`
	Tags   map[string][2]uint8   `do:"ram,maxlen=3,key='pattern=[a-z]*'"`
	Both   do.Molecular          `do:"of=Big|Angle"`
	Party  uint32                `do:"required,broadcast,partyid"`
	Plan   string                `do:"ram,party"`
	Pin    string                `do:"required,broadcast,secret"`
	Shout  do.Event[string]      `do:"clsend,broadcast"`
	Buy    do.Call[string, bool] `do:"clsend"`
}

func sampleSchema(t testing.TB) *do.Schema {
	r := do.NewRegistry()
	require.NoError(t, r.Class(Sample{}))
	require.NoError(t, auth.Register(r))
	return r.Schema()
}

func TestTypesHaveWhatAFormNeeds(t *testing.T) {
	class := sampleSchema(t).Class("Sample")
	var strip func(*api.Type)
	strip = func(t *api.Type) {
		if t != nil {
			t.Text = ""
			strip(t.Elem)
			strip(t.Key)
		}
	}
	for name, want := range map[string]string{
		"Big":    `{"kind":"int64","text":"","zero":0,"min":-1,"max":"9007199254740993"}`,
		"Angle":  `{"kind":"float32","text":"","zero":0.5,"min":0.5,"max":90}`,
		"Wait":   `{"kind":"duration","text":"","zero":0,"max":1000000000}`,
		"Colour": `{"kind":"string","text":"","zero":"red","one_of":["red","12"]}`,
		"Tags": `{"kind":"map","text":"","zero":{},"max_len":3,"key":{"kind":"string","text":"","zero":"","pattern":"[a-z]*"},
			"elem":{"kind":"array","text":"","zero":[0,0],"min_len":2,"max_len":2,"elem":{"kind":"uint8","text":"","zero":0}}}`,
	} {
		got := describeField(api.RoleViewer, class.FieldByName(name)).Type
		strip(got)
		text, err := json.Marshal(got)
		require.NoError(t, err)
		require.JSONEq(t, want, string(text), name)
	}
	require.JSONEq(t, `{"Big":0,"Angle":0.5}`, string(describeField(api.RoleViewer, class.FieldByName("Both")).Type.Zero))
}

func TestWhoSeesWhichField(t *testing.T) {
	schema := sampleSchema(t)
	hidden := func(role api.Role, class string) map[api.Hidden][]string {
		all := map[api.Hidden][]string{}
		for _, f := range schema.Class(class).Fields() {
			if h := Hides(role, f); h != "" {
				all[h] = append(all[h], f.Name)
			}
		}
		return all
	}
	require.Equal(t, map[api.Hidden][]string{api.Private: {"Colour", "Tags", "Plan", "Buy"}, api.Secret: {"Pin"}}, hidden(api.RoleModerator, "Sample"))
	require.Equal(t, map[api.Hidden][]string{api.Secret: {"Pin"}}, hidden(api.RoleDeveloper, "Sample"))
	require.Equal(t, map[api.Hidden][]string{api.Secret: {"Hash", "Tokens"}}, hidden(api.RoleDeveloper, "Account"))
	require.Subset(t, hidden(api.RoleDeveloper, "Auth")[api.Secret], []string{"Register", "Login", "SignIn", "ChangePassword", "Token", "Resume", "Enter", "Guest"})
}

// What an operator was shown can be sent back as the expected value.
func FuzzAValueThatIsShownIsTheSame(f *testing.F) {
	all := sampleSchema(f).Class("Sample").Stored()
	for i, text := range []string{`"9007199254740993"`, `1.26`, `1e6`, `"red"`, `{"b":[1,2],"a":[0,0]}`} {
		f.Add(uint8(i), text)
	}
	f.Fuzz(func(t *testing.T, n uint8, text string) {
		field := all[int(n)%len(all)]
		value, err := ParseValue(field, api.JSONOf(text, false))
		if err != nil {
			return
		}
		again, err := ParseValue(field, wire.AppendFieldJSON(nil, field, value))
		require.NoError(t, err)
		require.True(t, same(field, again, value))
	})
}

func TestIsTypo(t *testing.T) {
	t.Parallel()
	for typed, want := range map[string]bool{
		"gold": true, "Golld": true, "Gld": true, "Gole": true, "Go": false, "Silver": false, "": false,
	} {
		require.Equal(t, want, isTypo(typed, "Gold"), typed)
	}
	require.False(t, isTypo("Z", "X"))
}
