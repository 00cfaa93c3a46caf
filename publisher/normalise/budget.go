package normalise

import (
	"errors"
	"reflect"
)

// Limits of one evaluation. They are needed because expr's own budget counts no work, and counts a
// map like a byte. Work is counted, not timed, so that an alert gives the same result on every node.
const (
	maxCreatedBytes = 32 << 20
	maxSteps        = 128 << 20 // a step is about the work of reading one byte
	// maxResultBytes is by how much a result may exceed twice the size of its input. Results are
	// limited because all results of a Mapping are in memory at once.
	maxResultBytes = 256 << 10
	elementBytes   = 16  // assumed size of one element of a list or map
	emptyMapBytes  = 320 // assumed size of a map without its elements
)

var (
	errMemory = errors.New("memory budget exceeded")
	errSteps  = errors.New("time budget exceeded")
)

// budget counts the memory and steps that one evaluation has used. Its methods panic when a limit
// is exceeded, and expr's VM returns the panic as an error.
type budget struct {
	createdBytes, steps int64
	// operands is a stack of evaluated operands whose operation has not been charged yet.
	operands []any
}

// budgeted is implemented by the environments in which expressions run. Its name, and that of its
// method, appear in the run-time error of an expression that declares a variable called $env.
type budgeted interface{ usage() *budget }

func (f *fields) usage() *budget      { return f.budget }
func (f *entryFields) usage() *budget { return f.budget }

// chargeMemory charges for count values of size bytes each.
func (b *budget) chargeMemory(count, size int) {
	b.createdBytes += clampedProduct(count, size)
	if b.createdBytes > maxCreatedBytes {
		panic(errMemory)
	}
}

// chargeSteps charges for count operations of the given number of steps each.
func (b *budget) chargeSteps(count, steps int) {
	b.steps += clampedProduct(count, steps)
	if b.steps > maxSteps {
		panic(errSteps)
	}
}

// clampedProduct returns a*b without overflow. It clamps each factor to 0..2^30, which is above the
// limits of a budget.
func clampedProduct(a, b int) int64 {
	return int64(min(max(a, 0), 1<<30)) * int64(min(max(b, 0), 1<<30))
}

// chargeRead charges for reading the values, and returns their total size.
func (b *budget) chargeRead(values []any) int {
	total := 0
	for _, v := range values {
		size := sizeOf(reflect.ValueOf(v), 0, maxCreatedBytes)
		if size > maxCreatedBytes {
			panic(errMemory)
		}
		b.chargeSteps(1, size)
		total += size
	}
	return total
}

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
	limit := maxResultBytes + 2*sizeOf(reflect.ValueOf(env).Elem(), 0, maxCreatedBytes)
	return sizeOf(v, 0, limit) <= limit
}
