// Keeps the page current. Everything else works without this script.
"use strict";
const from = document.currentScript.dataset.from;
const main = document.querySelector("main");
const notice = document.getElementById("live");
let shown = main.innerHTML;
const read = {}; // the first value of each subject

const say = (text) => { if (notice.textContent !== text) notice.textContent = text; };
const subjects = (page) => Object.entries({
  changes: page.querySelector("#changes")?.innerHTML,
  digest: page.querySelector("#vote")?.elements.digest?.value,
  review: page.querySelector("[value=confirm]")?.form.elements.id.value,
}).filter(([, value]) => value);

async function refresh() {
  const response = await fetch(from, { redirect: "manual" }).catch(() => null);
  if (!response?.ok) return say("This page may be outdated. Reload it to see why.");
  const next = new DOMParser().parseFromString(await response.text(), "text/html").querySelector("main");

  // Never replace changes that the person may have read, because they could approve the new ones unseen.
  for (const [name, value] of subjects(main)) read[name] ??= value;
  if (subjects(next).some(([name, value]) => value !== (read[name] ?? value))) {
    return say("The release changed while you were reading. Reload the page to review it again.");
  }
  if (next.innerHTML === shown) return say("");
  const typing = [...main.querySelectorAll("textarea, input:not([type=hidden])")].some(
    (field) => field === document.activeElement ||
      (field.type === "checkbox" ? field.checked !== field.defaultChecked : field.value !== (next.querySelector("#" + field.id)?.value ?? "")));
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
