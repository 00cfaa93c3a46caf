package mirror

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"scomconnector/poller/alert"
)

// fill gives the value, and all its elements, a content that no other has.
func fill(v reflect.Value, n *int) {
	*n++
	switch v.Kind() { //nolint:exhaustive // a new kind of field fails the test
	case reflect.String:
		v.SetString(strings.Repeat(fmt.Sprint(*n), *n*4)) // some lengths need two bytes
	case reflect.Bool:
		v.SetBool(true)
	case reflect.Uint8:
		v.SetUint(uint64(*n))
	case reflect.Int8, reflect.Int64:
		v.SetInt(int64(*n))
	case reflect.Array:
		for i := range v.Len() {
			fill(v.Index(i), n)
		}
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
	default:
		v.Set(reflect.ValueOf(time.Unix(int64(*n), 7).UTC()))
	}
}

func TestARowKeepsEveryFieldThatASourceSets(t *testing.T) {
	setByPipelines := []string{"Workflow", "RemindedAt", "FailedSinceResolved", "EndNote", "Route"}
	var want alert.Alert
	n := 0
	for field, value := range reflect.ValueOf(&want).Elem().Fields() {
		if !slices.Contains(setByPipelines, field.Name) {
			fill(value, &n)
		}
	}

	want.Source = want.ObjectDisplayName
	want.Owner = ""

	row := new(packer).pack(alert.Row{Alert: &want, ID: want.ID})
	got := row.Unpack(&alert.Alert{Route: "of the previous row"})
	if !reflect.DeepEqual(*got.Alert, want) || got.ID != want.ID {
		t.Errorf("got %+v, want %+v", *got.Alert, want)
	}
}
