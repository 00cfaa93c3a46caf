// Keeps a page up to date. The node renders all that is shown: this script only puts it in place, and says when the node is
// unreachable. Without the script the browser reloads the page.
"use strict";
(() => {
  const silence = 4000; // ms without an event after which the node is polled; events come every 3 s at least
  const patience = 2500; // ms that a poll may take
  const live = document.getElementById("live");
  const gone = document.getElementById("gone");
  const pace = document.getElementById("pace");
  const asOf = pace.textContent; // stays true of a page of which only the state line is updated
  const icon = document.querySelector("link[rel=icon]");
  const parser = new DOMParser();
  let heard = performance.now(); // when the last update came
  let stopping = false; // the node has said that it stops
  let polling = false;
  let source = null;

  // Updates are for this page, in the time zone that its address may name.
  const query = new URLSearchParams({page: document.body.dataset.page});
  for (const [name, value] of new URLSearchParams(location.search)) {
    if (name === "zone" || name === "offset") query.set(name, value);
  }

  // become makes old like next and leaves alone what is the same: what is focused, unfolded or being read stays as it is.
  function become(old, next) {
    for (const a of [...old.attributes]) {
      if (!next.hasAttribute(a.name) && a.name !== "open") old.removeAttribute(a.name);
    }
    for (const a of next.attributes) {
      if (a.name !== "open" && old.getAttribute(a.name) !== a.value) old.setAttribute(a.name, a.value);
    }
    let at = old.firstChild;
    for (const want of [...next.childNodes]) {
      const have = match(at, want);
      if (!have) {
        old.insertBefore(document.importNode(want, true), at);
        continue;
      }
      while (at !== have) at = drop(at);
      if (have.nodeType === Node.ELEMENT_NODE) become(have, want);
      else if (have.nodeValue !== want.nodeValue) have.nodeValue = want.nodeValue;
      at = have.nextSibling;
    }
    while (at) at = drop(at);
  }

  function drop(node) {
    const after = node.nextSibling;
    node.remove();
    return after;
  }

  const keyOf = n => n.nodeType === Node.ELEMENT_NODE && (n.dataset.key || n.getAttribute("id") || n.getAttribute("aria-labelledby")) || "";

  // match is the first from at on that can become want: of its kind and, where things have names, the very one.
  function match(at, want) {
    const key = keyOf(want);
    for (let n = at; n; n = n.nextSibling) {
      if (n.nodeName === want.nodeName && keyOf(n) === key) return n;
      if (!key) return null;
    }
    return null;
  }

  // show puts an update in place.
  function show(html, how) {
    const next = parser.parseFromString(html, "text/html").getElementById("live");
    if (!next) return;
    if (next.dataset.version !== document.body.dataset.version) { // the node was upgraded, and has other styles
      location.reload();
      return;
    }
    heard = performance.now();
    stopping = false;
    become(live, next);
    gone.hidden = true;
    pace.textContent = query.get("page") === "state" ? asOf : how;
    brand(live.dataset.level, live.dataset.icon);
  }

  // brand sets the title and the icon of the browser's tab.
  function brand(level, picture) {
    document.title = level + " · " + document.body.dataset.title;
    if (icon.getAttribute("href") !== picture) icon.href = picture;
  }

  // lost marks the page as out of date. The next update removes the class again.
  function lost() {
    live.classList.add("stale");
    gone.hidden = false;
    brand("Unreachable", gone.dataset.icon);
    const text = live.dataset.node + (stopping ? " was stopped" : " is unreachable") + ". The last update was at " + live.dataset.at + ".";
    const place = document.getElementById("gone-text");
    if (place.textContent !== text) place.textContent = text;
    pace.textContent = "Retrying every few seconds.";
  }

  // poll fetches one update: is the node unreachable, or only its stream?
  async function poll() {
    if (polling) return;
    polling = true;
    try {
      const response = await fetch("/?as=update&" + query, {cache: "no-store", signal: AbortSignal.timeout(patience)});
      if (!response.ok) throw new Error(response.statusText);
      show(await response.text(), "Refreshed every few seconds.");
    } catch {
      lost();
    } finally {
      polling = false;
    }
  }

  // listen keeps a stream open while the page is visible. A browser has only six connections to a node, so hidden tabs poll,
  // which the browser may slow down. An Overview keeps its stream: people leave it open to watch the tab's icon.
  function listen() {
    if (document.hidden && query.get("page") !== "overview") {
      source?.close();
      return;
    }
    if (source && source.readyState !== EventSource.CLOSED) return;
    source = new EventSource("/api/v1/events?as=page&" + query);
    source.addEventListener("page", e => show(e.data, "Live updates."));
    source.addEventListener("stopping", () => { stopping = true; });
    source.addEventListener("error", poll);
  }

  setInterval(() => {
    listen(); // again if it was refused, such as with too many listeners
    if (performance.now() - heard > silence) poll();
  }, 1000);
  // A page that was put to sleep, such as on a phone, gets the current state at once.
  document.addEventListener("visibilitychange", () => {
    listen();
    if (!document.hidden && performance.now() - heard > patience) poll();
  });
  listen();
})();
