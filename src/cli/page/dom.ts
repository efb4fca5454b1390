/** DOM helpers for the status page, the demo and the playground. External text is never interpreted as HTML. */

type Attributes = Readonly<Record<string, string | number>>;

export function element<K extends keyof HTMLElementTagNameMap>(
  tag: K,
  className = "",
  ...children: readonly (Node | string)[]
): HTMLElementTagNameMap[K] {
  const created = document.createElement(tag);
  if (className !== "") created.className = className;
  created.append(...children);
  return created;
}

export function svgElement<K extends keyof SVGElementTagNameMap>(
  tag: K,
  attributes: Attributes,
): SVGElementTagNameMap[K] {
  const created = document.createElementNS("http://www.w3.org/2000/svg", tag);
  setAttributes(created, attributes);
  return created;
}

/** @param note secondary text, such as the keyboard shortcut */
export function createButton(text: string, note: string, action: () => void): HTMLButtonElement {
  const created = element("button", "", element("span", "", text), element("kbd", "", note));
  created.addEventListener("click", action);
  return created;
}

/** Sets only the attributes that changed, because pages are redrawn many times per second. */
export function setAttributes(target: Element, attributes: Attributes): void {
  for (const [name, value] of Object.entries(attributes)) {
    const text = String(value);
    if (target.getAttribute(name) !== text) target.setAttribute(name, text);
  }
}

export function setText(target: Element | null | undefined, text: string): void {
  if (target && target.textContent !== text) target.textContent = text;
}

/**
 * Replaces only the nodes that have changed, so that a text selection survives while its neighbors are redrawn. A new
 * node may be discarded, so it must have no event listener.
 */
export function setChildren(target: Node, children: readonly Node[]): void {
  const existing = [...target.childNodes];
  for (const [index, child] of children.entries()) {
    const old = existing[index];
    if (old === undefined) target.appendChild(child);
    else if (old.isEqualNode(child)) continue;
    else if (old.cloneNode().isEqualNode(child.cloneNode())) setChildren(old, [...child.childNodes]);
    else old.replaceWith(child);
  }
  for (const surplus of existing.slice(children.length)) surplus.remove();
}

/** Returns an element of the static page. Throws if it does not exist. */
export function byId(id: string): HTMLElement {
  const found = document.getElementById(id);
  if (found === null) throw new Error(`the page has no #${id}`);
  return found;
}
