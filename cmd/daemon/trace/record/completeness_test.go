package record

import (
	"context"
	"math/rand/v2"
	"os"
	"testing"
	"testing/synctest"
	"time"
)

func TestACopyGetsTheNewEntriesOfARestoredRecord(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir, backup, cfg := t.TempDir(), t.TempDir(), config(t.TempDir())
		cfg.Node = "scomc2"
		own, other, rnd := Open(config(dir)), Open(cfg), rand.New(rand.NewPCG(1, 1))
		write := func() {
			time.Sleep(time.Minute)
			own.appendAndSave(some(rnd, 5, time.Now()))
			b, _ := own.ExportFrom(other.NextNumber("scomc1"))
			must(t, other.Import("scomc1", b))
		}
		write()
		must(t, os.CopyFS(backup, os.DirFS(dir)))
		write()
		own = Open(config(backup))
		write()
		if got := len(everything(other)); got != 15 {
			t.Errorf("the copy has %d entries, want 15", got)
		}
	})
}

func TestADroppedEntryEndsCompleteness(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, opened := Open(config(t.TempDir())), time.Now()
		ctx, cancel := context.WithCancel(t.Context())
		defer synctest.Wait()
		defer cancel()
		go r.Run(ctx)
		synctest.Sleep(time.Second)
		if got := r.Flush(ctx); !got.Equal(opened) {
			t.Errorf("complete since %v, want %v", got, opened)
		}
		r.mu.Lock()
		r.queueOverflow++
		r.mu.Unlock()
		if got := r.Flush(ctx); !got.Equal(time.Now()) {
			t.Errorf("complete since %v, want now", got)
		}
	})
}
