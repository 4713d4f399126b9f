package replay

import (
	"reflect"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/clientagent"
	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/stateserver"
)

// A member that the header of a recording loses makes the replay differ from the run. New members are checked without a change here.
func TestRecordedConfigHasEveryMember(t *testing.T) {
	survivesRecording(t, stateserver.ParseConfig)
	survivesRecording(t, clientagent.ParseConfig)
	survivesRecording(t, database.ParseConfig)
}

func survivesRecording[C interface{ Text() string }](t *testing.T, parse func(string) (C, error)) {
	t.Helper()
	for member := range reflect.TypeFor[C]().Fields() {
		var config C
		require.True(t, member.IsExported(), "%T.%s cannot be recorded", config, member.Name)
		want := reflect.ValueOf(&config).Elem().FieldByIndex(member.Index)
		fill(t, want)
		parsed, err := parse(config.Text())
		require.NoError(t, err)
		got := reflect.ValueOf(parsed).FieldByIndex(member.Index)
		require.False(t, got.IsZero(), "the recording loses %T.%s", config, member.Name)
		if schema, ok := want.Interface().(*do.Schema); ok {
			require.Equal(t, schema.Text(), got.Interface().(*do.Schema).Text())
			continue
		}
		require.Equal(t, config, parsed)
	}
}

// fill sets v and everything in it to something other than zero.
func fill(t *testing.T, v reflect.Value) {
	t.Helper()
	switch {
	case v.Type() == reflect.TypeFor[*do.Schema]():
		schema, err := do.ParseSchema([]byte("dclass Lamp {\n  int8 Watts required;\n};\n"))
		require.NoError(t, err)
		v.Set(reflect.ValueOf(schema))
	case v.Kind() == reflect.Bool:
		v.SetBool(true)
	case v.Kind() == reflect.String:
		v.SetString("text")
	case v.CanInt():
		v.SetInt(1)
	case v.CanUint():
		v.SetUint(1)
	case v.CanFloat():
		v.SetFloat(1.5)
	case v.Kind() == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fallthrough
	case v.Kind() == reflect.Array:
		for i := range v.Len() {
			fill(t, v.Index(i))
		}
	case v.Kind() == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(t, v.Elem())
	case v.Kind() == reflect.Map:
		key, value := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
		fill(t, key)
		fill(t, value)
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(key, value)
	case v.Kind() == reflect.Struct:
		for i := range v.NumField() {
			fill(t, v.Field(i))
		}
	default:
		t.Fatalf("a Config has a member of type %s: see that Text records it, and teach fill to set it", v.Type())
	}
}

func TestConfigOfAnOlderRecordingIsRead(t *testing.T) {
	got, err := stateserver.ParseConfig(`{"Epoch":7,"Write":1,"Answer":2,"Call":3,"Probe":4,"Idle":5,"Word":6000000000,"MaxParked":8}`)
	require.NoError(t, err)
	require.Equal(t, stateserver.Config{
		Epoch: 7, WriteInterval: 1, AnswerTimeout: 2, CallTimeout: 3, ProbeTimeout: 4, IdleUnload: 5, LastWord: 6 * time.Second, MaxParked: 8,
	}, got)
}
