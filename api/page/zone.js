// This script sends the browser's time zone to the node in a cookie. The node needs the zone to draw charts,
// to write times into sentences, and to parse typed times. Without scripts or cookies, all pages use the
// node's zone.
"use strict";
(() => {
  const offset = String(-new Date().getTimezoneOffset());
  const cookie = "scomconnector_zone=" + offset + ":" + (Intl.DateTimeFormat().resolvedOptions().timeZone || "");
  const stored = () => document.cookie.split("; ").includes(cookie);
  if (stored()) return;
  document.cookie = cookie + "; path=/; max-age=31536000; samesite=lax";
  if (stored() && offset !== document.currentScript.dataset.offset) location.reload();
})();
