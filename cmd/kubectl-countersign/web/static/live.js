// Keeps the page current. Everything else works without this script.
"use strict";
const from = document.currentScript.dataset.from;
const main = document.querySelector("main");
const notice = document.getElementById("live");
let shown = main.innerHTML;
let offered; // what the page has offered for a vote

const say = (text) => { if (notice.textContent !== text) notice.textContent = text; };
const digest = (page) => page.querySelector("h1").dataset.digest;
const active = (page) => page.querySelector("[name=active]")?.value;

async function refresh() {
  const response = await fetch(from, { redirect: "manual" }).catch(() => null);
  if (!response?.ok) return say("This page may be outdated. Reload it to see why.");
  const next = new DOMParser().parseFromString(await response.text(), "text/html").querySelector("main");

  // Never put other changes behind a button that the person is about to press.
  if (active(main) !== undefined) offered ??= { digest: digest(main), active: active(main) };
  if (offered && (digest(next) !== offered.digest || (active(next) ?? offered.active) !== offered.active)) {
    return say("The release changed while you were reading. Reload the page to review it again.");
  }
  if (next.innerHTML === shown) return say("");
  const typing = [...main.querySelectorAll("textarea, input:not([type=hidden])")].some(
    (field) => field === document.activeElement || field.value !== (next.querySelector("#" + field.id)?.value ?? ""));
  if (typing || main.querySelector("details[open], :focus-visible") || !getSelection().isCollapsed) {
    const [was, now] = [main, next].map((page) => (page.querySelector("#summary") ?? page.querySelector("h1")).textContent);
    return say(was === now ? "" : "Update: " + now);
  }
  say("");
  shown = next.innerHTML;
  main.replaceChildren(...next.childNodes);
}

(function later() {
  setTimeout(() => (document.hidden ? later() : refresh().finally(later)), 4000);
})();
