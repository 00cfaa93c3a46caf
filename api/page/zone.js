// Tells the node the browser's time zone in a cookie. The node draws charts, writes times into sentences and reads typed times, so it
// has to know the zone. Without scripts or cookies, all pages use the node's zone.
"use strict";
(() => {
  const offset = String(-new Date().getTimezoneOffset());
  const cookie = "scomconnector_zone=" + offset + ":" + (Intl.DateTimeFormat().resolvedOptions().timeZone || "");
  const stored = () => document.cookie.split("; ").includes(cookie);
  if (stored()) return;
  document.cookie = cookie + "; path=/; max-age=31536000; samesite=lax";
  if (stored() && offset !== document.currentScript.dataset.offset) location.reload();
})();
