package delivery

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"scomconnector/poller/ledger"
)

// resendAfterMove marks a pipeline's open alerts to be sent again if they may have gone to another
// receiver than its present one. The earlier receiver is in the replicated state, and is replaced
// only after the marks are committed. So the next leader finishes what a crash has interrupted.
func (s *supervisor) resendAfterMove(ctx context.Context, w *worker) error {
	if w.pipeline == nil || w.spec.isEventStream() || w.spec.receiver == "" {
		return nil
	}
	earlier := s.flags(w.name).Receivers
	if earlier == nil {
		earlier = []string{s.receiverAtNodeStart(w.name)}
	}

	// Several LAMs stay one receiver while at least one of them stays.
	present, known := checksumsAcrossTypes(w.spec)
	isPresent := func(checksum string) bool { return strings.Contains(known, checksum) }
	moved := slices.ContainsFunc(earlier, func(receiver string) bool {
		return receiver != "" && !slices.ContainsFunc(strings.Fields(receiver), isPresent)
	})
	if moved && w.spec.destination.DropsDuplicates() {
		count, err := w.pipeline.ResendAfterMove(ctx)
		if err != nil {
			return fmt.Errorf("mark the open alerts of %s for its new receiver: %w", w.name, err)
		}
		s.ChangeLog.Info("the new address or key is sent the open alerts", "pipeline", w.name, "alerts", count)
	}
	for _, checksum := range formerReceivers(earlier, w.spec) {
		present += " " + formerMark + checksum
	}
	return s.setFlags(ctx, s.term.Propose, w.name, func(f *ledger.Flags) { f.Receivers = []string{present} })
}

// formerMark begins a stored checksum that no longer counts as the receiver's.
const formerMark = "former:"

// formerReceivers returns a pager's last two receivers before its present one, newest first. A key may
// have been mistyped in between.
func formerReceivers(stored []string, spec *pipelineSpec) (checksums []string) {
	for field := range strings.FieldsSeq(strings.Join(stored, " ")) {
		checksum := strings.TrimPrefix(field, formerMark)
		isFormer := checksum != spec.receiver && !strings.HasPrefix(checksum, webhookMark)
		if isFormer && len(checksums) < 2 && spec.destination.LifeCycle().IsPager() {
			checksums = append(checksums, checksum)
		}
	}
	return checksums
}

// webhookMark begins the stored checksum of a webhook with the same receiver.
const webhookMark = "webhook:"

// checksumsAcrossTypes returns the checksums to store, and a text that contains every stored checksum
// of the same receiver. A receiver stays if its Type is changed from webhook, or back. So another type
// also stores its webhook's checksum, with a mark that only a webhook matches: a new topic does not
// change that checksum, and must still count as a move.
func checksumsAcrossTypes(spec *pipelineSpec) (stored, known string) {
	asWebhook := spec.destination.WebhookChecksum()
	if asWebhook == "" || asWebhook == spec.receiver {
		return spec.receiver, webhookMark + spec.receiver
	}
	return spec.receiver + " " + webhookMark + asWebhook, spec.receiver + " " + asWebhook
}

// receiverAtNodeStart returns the receiver that a pipeline had when this node started, or "". It
// stands in for a receiver that no leader has stored yet, because the start may have applied an
// edited file.
func (s *supervisor) receiverAtNodeStart(pipeline string) string {
	for _, version := range s.Settings.History() {
		if version.At.Before(s.createdAt) {
			return version.Settings().OriginsOf(s.clientSet.cfg).ByPipeline[pipeline].Destination.ReceiverChecksums()
		}
	}
	return ""
}
