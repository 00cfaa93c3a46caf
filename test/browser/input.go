package browser

import (
	"fmt"
	"time"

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
		b.mu.Lock()
		b.events = nil
		b.mu.Unlock()
		for _, eventType := range []string{"mousePressed", "mouseReleased"} {
			b.Call("Input.dispatchMouseEvent",
				Params{"type": eventType, "x": center.X, "y": center.Y, "button": "left", "clickCount": 1}, nil)
		}
		if b.awaitEvent(10*time.Second, "Page.frameRequestedNavigation", "Page.frameStartedLoading", "Page.loadEventFired") {
			b.awaitLoad(selector)
			return
		}
	}
	b.T.Fatalf("%d clicks on %s lead nowhere", maxClicks, selector)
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
	b.Call("Input.insertText", Params{"text": text}, nil)
}

// Press presses and releases a key. code is its Windows virtual-key code.
func (b *Browser) Press(key string, code int) {
	b.T.Helper()
	for _, eventType := range []string{"keyDown", "keyUp"} {
		b.Call("Input.dispatchKeyEvent", Params{
			"type":                  eventType,
			"key":                   key,
			"code":                  key,
			"windowsVirtualKeyCode": code,
		}, nil)
	}
}
