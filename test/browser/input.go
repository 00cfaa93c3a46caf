package browser

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"

	"scomconnector/test/rig"
)

// Click clicks the first element that matches selector, and waits until the resulting page has
// loaded. A live update may move the element just before the click, so Click tries again if no
// navigation starts, as a person would.
func (b *Browser) Click(selector string) {
	b.T.Helper()
	const maxClicks = 4
	for range maxClicks {
		center := b.awaitCenter(selector)
		b.clearEvents()
		_, err := chromedp.Run(b.ctx, chromedp.WaitEvent(page.LoadEventFired, nil, startNavigation(center)))
		if !errors.Is(err, context.DeadlineExceeded) {
			b.check(selector, err)
			return
		}
	}
	b.T.Fatalf("%d clicks on %s lead nowhere", maxClicks, selector)
}

// startNavigation clicks at p, and times out unless that starts a navigation.
func startNavigation(p point) chromedp.Action[page.EventFrameRequestedNavigation] {
	return func(ctx context.Context, tab *chromedp.Target) (page.EventFrameRequestedNavigation, error) {
		ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
		defer cancel()
		return chromedp.WaitEvent(page.FrameRequestedNavigation, nil, chromedp.MouseClickXY(p.X, p.Y))(ctx, tab)
	}
}

type point struct{ X, Y float64 }

// awaitCenter waits until an element matches selector, scrolls it into view, and returns its
// center.
func (b *Browser) awaitCenter(selector string) point {
	b.T.Helper()
	var center *point
	rig.Await(b.T, selector+" to click", 20*time.Second, func() bool {
		b.Eval(fmt.Sprintf(`(e => { if (!e) return null; e.scrollIntoView({block: "center"}); const r = e.getBoundingClientRect(); `+
			`return {X: r.left + r.width / 2, Y: r.top + r.height / 2} })(document.querySelector(%q))`, selector), &center)
		return center != nil
	})
	return *center
}

// Fill types text into the first field that matches selector.
func (b *Browser) Fill(selector, text string) {
	b.T.Helper()
	var found bool
	b.Eval(fmt.Sprintf(`(e => { e.focus(); return document.activeElement === e })(document.querySelector(%q))`,
		selector), &found)
	if !found {
		b.T.Fatalf("%s takes no text", selector)
	}
	call(b, input.InsertText, input.InsertTextParams{Text: text})
}

// Press presses and releases a key, such as "\t".
func (b *Browser) Press(key string) {
	b.T.Helper()
	b.check("press a key", chromedp.Do(b.ctx, chromedp.KeyEvent(key)))
}
