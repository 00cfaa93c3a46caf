package publisher

import "time"

// splitIntoPieces splits events into pieces that respect the configured limits, and the limits that
// were learned for ep.
func (a *attempt) splitIntoPieces(ep *endpoint, events []int) [][]int {
	now := time.Now()
	limit := ep.sizeLimit(a.dest.format.MaxBytes, now)
	emptySize := a.dest.format.size(nil, nil)

	var pieces [][]int
	start := 0
	used := emptySize
	for k, i := range events {
		sizeWithComma := len(a.batch[i].Body) + 1
		exceedsSize := used+sizeWithComma-1 > limit
		hasMaxEvents := k-start == a.dest.format.MaxEvents || ep.slowStart.isFull(k-start, now)
		if k > start && (exceedsSize || hasMaxEvents) {
			pieces = append(pieces, events[start:k:k])
			start = k
			used = emptySize
		}
		used += sizeWithComma
	}
	if start < len(events) {
		pieces = append(pieces, events[start:])
	}
	return a.splitForComposer(pieces)
}

// halve splits a piece into two pieces of about the same size in bytes.
func (a *attempt) halve(piece []int) [][]int {
	total := 0
	for _, i := range piece {
		total += len(a.batch[i].Body) + 1
	}

	k := 0
	firstHalfSize := 0
	for k < len(piece)-1 && (k == 0 || firstHalfSize+len(a.batch[piece[k]].Body) < total/2) {
		firstHalfSize += len(a.batch[piece[k]].Body) + 1
		k++
	}
	return [][]int{piece[:k:k], piece[k:]}
}

// requestSize returns the size in bytes of the request body for a piece.
func (a *attempt) requestSize(piece []int) int { return a.dest.format.size(a.batch, piece) }
