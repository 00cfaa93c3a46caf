// This script keeps a page up to date. The node renders all content. The script only merges updates into the
// page, and shows when the node is unreachable. Without the script, most live pages reload instead.
"use strict";
(() => {
  const silence = 4000; // ms without an update before the node is polled; events come at least every 3 s
  const patience = 2500; // timeout of a poll, in ms
  const live = document.getElementById("live");
  const gone = document.getElementById("gone");
  const pace = document.getElementById("pace");
  const asOf = pace.textContent; // the initial text, which stays if updates cover only the state line
  const icon = document.querySelector("link[rel=icon]");
  const parser = new DOMParser();
  let heard = performance.now(); // time of the last update
  let stopping = false; // the node has announced that it is stopping
  let polling = false;
  let source = null;

  // Request updates for this page, with the filters and the time zone that its URL names, if any.
  const query = new URLSearchParams({page: document.body.dataset.page});
  if (query.get("page") === "alerts" && location.search) query.set("filters", location.search.slice(1));
  for (const [name, value] of new URLSearchParams(location.search)) {
    if (name === "zone" || name === "offset") query.set(name, value);
  }

  // become changes the element old to match next. It leaves unchanged nodes alone, so that focus, opened
  // details and the reading position are kept.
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

  // drop removes a node, and returns its next sibling.
  function drop(node) {
    const after = node.nextSibling;
    node.remove();
    return after;
  }

  const keyOf = n => n.nodeType === Node.ELEMENT_NODE && (n.dataset.key || n.getAttribute("id") || n.getAttribute("aria-labelledby")) || "";

  // match returns the existing node that can be changed into want, or null. It must have the same node name
  // and key. For a node with a key, match searches at and its later siblings. Otherwise it checks only at.
  function match(at, want) {
    const key = keyOf(want);
    for (let n = at; n; n = n.nextSibling) {
      if (n.nodeName === want.nodeName && keyOf(n) === key) return n;
      if (!key) return null;
    }
    return null;
  }

  // show merges an update into the page. how is the text that describes the way in which updates arrive.
  function show(html, how) {
    const next = parser.parseFromString(html, "text/html").getElementById("live");
    if (!next) return;
    if (next.dataset.version !== document.body.dataset.version) { // the node was upgraded, and its styles may differ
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

  // poll fetches one update. That also shows whether the node is unreachable, or only its event stream has
  // failed.
  async function poll() {
    if (polling) return;
    polling = true;
    try {
      const response = await fetch("/?as=update&" + query,
        {cache: "no-store", headers: {Accept: "text/html"}, signal: AbortSignal.timeout(patience)});
      if (response.status === 401 || response.status === 403) { // the logon has ended
        location.assign("/logon?" + new URLSearchParams({next: location.pathname + location.search}));
        return;
      }
      if (!response.ok) throw new Error(response.statusText);
      show(await response.text(), "Refreshed every few seconds.");
    } catch {
      lost();
    } finally {
      polling = false;
    }
  }

  // listen keeps an event stream open while the page is visible. A browser allows only six connections to a
  // node, so hidden tabs poll instead, which the browser may throttle. The Overview keeps its stream even
  // when hidden, because people leave it open to watch the tab's icon.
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
    listen(); // reopens a stream that was refused, for example because of too many listeners
    if (performance.now() - heard > silence) poll();
  }, 1000);
  // Refresh at once when a page that was suspended, for example on a phone, becomes visible again.
  document.addEventListener("visibilitychange", () => {
    listen();
    if (!document.hidden && performance.now() - heard > patience) poll();
  });
  // A drop-down list of the filter form applies at once.
  live.addEventListener("change", e => { if (e.target.matches(".filters select")) e.target.form.submit(); });
  listen();
})();
