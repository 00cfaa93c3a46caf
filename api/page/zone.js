// Loads the page again in the browser's time zone, which the status page uses too. The node writes times into sentences and reads
// typed ones, so it has to know the zone.
"use strict";
(() => {
  const address = new URL(location.href);
  const offset = String(-new Date().getTimezoneOffset());
  if (address.searchParams.get("zone") || offset === document.currentScript.dataset.offset) return;
  const zone = new Intl.DateTimeFormat([], {timeZoneName: "short"}).formatToParts(new Date()).find(p => p.type === "timeZoneName");
  address.searchParams.set("zone", zone ? zone.value : "local");
  address.searchParams.set("offset", offset);
  location.replace(address);
})();
