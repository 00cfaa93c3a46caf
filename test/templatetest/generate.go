package templatetest

import (
	"math/rand/v2"
	"reflect"
	"time"
)

// maxLength is the length of the longest slice or map that Generate makes.
const maxLength = 4

// Generator makes random fixtures. The same seed gives the same values, whatever the fields are
// named. It is not safe for concurrent use.
type Generator struct {
	*rand.Rand
	Now time.Time // generated times are within an hour of it
}

// NewGenerator returns a Generator with the given seed.
func NewGenerator(seed uint64) *Generator {
	return &Generator{
		Rand: rand.New(rand.NewPCG(seed, 0)),
		Now:  time.Date(2026, time.March, 10, 12, 0, 0, 0, time.UTC),
	}
}

// Pick returns one of the choices.
func Pick[T any](g *Generator, choices ...T) T {
	return choices[g.IntN(len(choices))]
}

// Generate returns a T with random exported fields. Templates mostly test whether a value is empty,
// so every value except a struct is often zero. Non-zero values come from so few choices that two
// fields are often equal. Interfaces and functions stay nil, and T must not be recursive.
func Generate[T any](g *Generator) T {
	var value T
	g.fill(reflect.ValueOf(&value).Elem())
	return value
}

func (g *Generator) fill(v reflect.Value) {
	if v.Kind() == reflect.Struct && v.Type() != reflect.TypeFor[time.Time]() {
		// An embedded struct of an unexported type may still have exported fields.
		for i := range v.NumField() {
			g.fill(v.Field(i))
		}
		return
	}
	if v.CanSet() && g.IntN(5) >= 2 {
		g.fillNonZero(v)
	}
}

func (g *Generator) fillNonZero(v reflect.Value) {
	switch {
	case v.Type() == reflect.TypeFor[time.Time]():
		offset := Pick(g, -time.Hour, -time.Second, time.Hour)
		v.Set(reflect.ValueOf(g.Now.Add(offset)))
	case v.Kind() == reflect.Bool:
		v.SetBool(true)
	case v.Kind() == reflect.String:
		v.SetString(Pick(g, "a", "b"))
	case v.CanInt():
		v.SetInt(Pick[int64](g, 1, 2, 20))
	case v.CanUint():
		v.SetUint(Pick[uint64](g, 1, 2, 20))
	case v.CanFloat():
		v.SetFloat(Pick(g, 0.5, 90))
	case v.Kind() == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		g.fill(v.Elem())
	case v.Kind() == reflect.Slice:
		for range 1 + g.IntN(maxLength) {
			v.Set(reflect.Append(v, g.newValue(v.Type().Elem())))
		}
	case v.Kind() == reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
		for range 1 + g.IntN(maxLength) {
			v.SetMapIndex(g.newValue(v.Type().Key()), g.newValue(v.Type().Elem()))
		}
	}
}

func (g *Generator) newValue(t reflect.Type) reflect.Value {
	v := reflect.New(t).Elem()
	g.fill(v)
	return v
}
