/** The browser script of the demo: extends the status page with a button for each terminal key. */
import "../../src/cli/page/status.ts";
import { byId, createButton, element, setAttributes, setChildren, setText } from "../../src/cli/page/dom.ts";
import { POD_KEYS } from "../keys.ts";
import type { DemoState, KeyPress } from "../page-server.ts";

const REFRESH_INTERVAL_MS = 300;
const SHOWN_LINES = 8;

const pods = element("p", "pods buttons");
const lines = element("ol", "lines");
let selected = 0;

function press(key: string): void {
  const pod = pods.children[selected]?.firstElementChild?.textContent ?? "";
  const body: KeyPress = { pod, key };
  void fetch("press", { method: "POST", body: JSON.stringify(body) });
}

function select(position: number): void {
  selected = position;
  for (const [other, pod] of [...pods.children].entries())
    setAttributes(pod, { "aria-pressed": String(other === selected) });
}

async function refresh(): Promise<void> {
  const state = (await (await fetch("demo")).json()) as DemoState;
  if (pods.children.length === 0) {
    pods.append(...state.pods.map(({ name }, position) => createButton(name, "", () => select(position))));
    select(0);
  }
  for (const [position, pod] of state.pods.entries()) {
    const shown = pods.children[position]?.lastElementChild;
    if (shown instanceof HTMLElement) setText(shown, pod.state);
  }
  const last = state.lines.slice(-SHOWN_LINES).toReversed();
  const texts = last.map(({ atMs, text }) => `${(atMs / 1_000).toFixed(1)} s  ${text}`);
  setChildren(
    lines,
    texts.map((text) => element("li", "", text)),
  );
}

async function refreshLoop(): Promise<void> {
  // Errors are ignored because the status page already reports that the demo has exited.
  await refresh().catch(() => undefined);
  setTimeout(() => void refreshLoop(), REFRESH_INTERVAL_MS);
}

const actions = element("p", "buttons", ...POD_KEYS.map(([key, text]) => createButton(text, key, () => press(key))));
byId("troubles").after(element("section", "", pods, actions, lines));
document.addEventListener("keydown", ({ key, ctrlKey, metaKey, altKey }) => {
  if (ctrlKey || metaKey || altKey) return;
  if (POD_KEYS.some(([each]) => each === key)) press(key);
  else if (pods.children[Number(key) - 1] !== undefined) select(Number(key) - 1);
});
void refreshLoop();
