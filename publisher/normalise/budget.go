package normalise

import (
	"errors"
	"math"
	"reflect"
)

// Limits of one evaluation. Memory is counted by expr, so an alert gives the same result on every
// node. Time is not counted: costMistakes finds the constructs that can take long.
const (
	// memoryBudget is in expr's units: a byte by which a text grows, or an element of a list.
	memoryBudget = 2 << 20
	// maxResultBytes is by how much a result may exceed twice the size of its input. Results are
	// limited because all results of a Mapping are in memory at once.
	maxResultBytes = 256 << 10
	elementBytes   = 16 // assumed size of one element of a list or map
)

var errMemory = errors.New("memory budget exceeded")

// sizeOf estimates the bytes of a value when it is written out with indentation. It stops counting
// above limit, because a small list that contains another list twice, and so on, can expand to any
// size.
func sizeOf(v reflect.Value, depth, limit int) int {
	size := 0
	add := func(element reflect.Value) {
		size += elementBytes + depth
		if size <= limit {
			size += sizeOf(element, depth+1, limit-size)
		}
	}

	switch v.Kind() {
	case reflect.String:
		return v.Len()
	case reflect.Interface:
		return sizeOf(v.Elem(), depth, limit)
	case reflect.Slice, reflect.Array:
		for i := 0; i < v.Len() && size <= limit; i++ {
			add(v.Index(i))
		}
	case reflect.Map:
		for it := v.MapRange(); size <= limit && it.Next(); {
			add(it.Key())
			add(it.Value())
		}
	case reflect.Struct:
		for i := range v.NumField() {
			add(v.Field(i))
		}
	default:
	}
	return size
}

// resultFits reports whether a mapping's result is small enough to be encoded.
func resultFits(result, env any) bool {
	v := reflect.ValueOf(result)
	if sizeOf(v, 0, maxResultBytes) <= maxResultBytes {
		return true
	}
	limit := maxResultBytes + 2*sizeOf(reflect.ValueOf(env).Elem(), 0, math.MaxInt32)
	return sizeOf(v, 0, limit) <= limit
}
