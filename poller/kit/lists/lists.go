// Package lists has the operations on slices that package slices lacks. None of them changes its
// argument, and an empty result is nil.
package lists

import "slices"

// Map returns the result of convert for each element.
func Map[A, B any](all []A, convert func(A) B) []B {
	converted := slices.Grow([]B(nil), len(all))
	for _, a := range all {
		converted = append(converted, convert(a))
	}
	return converted
}

// Filter returns the elements that match.
func Filter[T any](all []T, matches func(T) bool) (found []T) {
	for _, e := range all {
		if matches(e) {
			found = append(found, e)
		}
	}
	return found
}

// Find returns the first element that matches, or else the zero value.
func Find[T any](all []T, matches func(T) bool) (first T, found bool) {
	if i := slices.IndexFunc(all, matches); i >= 0 {
		return all[i], true
	}
	return first, false
}

// Count returns how many elements match.
func Count[T any](all []T, matches func(T) bool) (n int) {
	for _, e := range all {
		if matches(e) {
			n++
		}
	}
	return n
}

// Unique returns the first occurrence of each element. It is for short lists.
func Unique[T comparable](all []T) (unique []T) {
	for _, e := range all {
		if !slices.Contains(unique, e) {
			unique = append(unique, e)
		}
	}
	return unique
}
