"use strict";

// A link to SCOM's web console has the alert's ID in its fragment, which the server never sees. Move the ID
// to the query.
const linked = location.hash.match(/^#\/monitoring\/drilldown\/alert\/([0-9a-f-]{36})$/);
if (linked) location.replace("/?alert=" + linked[1]);

// isAimedAt reports whether the pointer is on a button of the section, and has moved recently. Such a section
// is not updated, because a click could otherwise close an alert that has just moved under the pointer.
function isAimedAt(section) {
  return matchMedia("(hover: hover)").matches && section.querySelector("button:hover") !== null && performance.now() - pointerMoved < 3000;
}
let pointerMoved = -Infinity;
addEventListener("pointermove", () => { pointerMoved = performance.now(); });

function update(section, fresh) {
  if (!fresh || fresh.innerHTML === section.innerHTML || isAimedAt(section)) return;
  const focused = document.activeElement.id;
  section.replaceChildren(...fresh.childNodes);
  document.getElementById(focused)?.focus({preventScroll: true});
}

async function refresh() {
  const stopped = document.getElementById("stopped");
  try {
    const answer = await fetch("/" + location.search, {signal: AbortSignal.timeout(10000)});
    const page = new DOMParser().parseFromString(await answer.text(), "text/html");
    for (const section of document.querySelectorAll("[data-live]")) update(section, page.getElementById(section.id));
    stopped.hidden = answer.ok;
  } catch {
    stopped.hidden = false;
  }
  setTimeout(refresh, 1000);
}
setTimeout(refresh, 1000);
