// Updates the document in place, so that focus, scroll position and selected text survive. Text never becomes markup.

/**
 * Describes an element. `selector` is `tag.class.class`. The first argument after it may hold attributes, handlers such
 * as `onclick`, and a `key` that identifies a list item. Children that are false, null or empty are skipped.
 */
export function h(selector, ...children) {
  const hasAttributes = children[0]?.constructor === Object && !children[0].selector;
  const { key, ...attributes } = hasAttributes ? children.shift() : {};
  return { selector, key, attributes, children };
}

const identities = new WeakMap();

/** Makes the children of `parent` match the descriptions. */
export function render(parent, children) {
  const unused = new Map([...parent.childNodes].map((node) => [identities.get(node), node]));
  const nodes = flatten(children, "").map(([identity, child]) => {
    const node = unused.get(identity) ?? create(child);
    unused.delete(identity);
    identities.set(node, identity);
    update(node, child);
    return node;
  });
  for (const node of [...parent.childNodes]) {
    if (!nodes.includes(node)) node.remove();
  }
  nodes.forEach((node, index) => {
    // Moving a node clears its focus and selection, so move the other nodes.
    while (parent.childNodes[index] !== node && isInUse(node)) parent.childNodes[index].remove();
    if (parent.childNodes[index] !== node) parent.insertBefore(node, parent.childNodes[index] ?? null);
  });
}

const isInUse = (node) => node.isConnected && [document.activeElement, getSelection().anchorNode].some((it) => node.contains(it));

/** Skipped children still take up an index, so that showing a notice does not recreate its siblings. */
function flatten(children, path) {
  return children.flatMap((child, index) => {
    if (Array.isArray(child)) return flatten(child, `${path}${index}.`);
    return child || child === 0 ? [[`${path}${child.key ?? index} ${child.selector}`, child]] : [];
  });
}

const SVG_TAGS = ["svg", "path"];

function create({ selector }) {
  if (!selector) return document.createTextNode("");
  const [tag, ...classes] = selector.split(".");
  const element = SVG_TAGS.includes(tag) ? document.createElementNS("http://www.w3.org/2000/svg", tag) : document.createElement(tag);
  element.classList.add(...classes);
  return element;
}

/** Skips an unchanged value, because writing it would disturb an open menu or an input method. */
function setValue(control, value) {
  if (control.value !== value) control.value = value;
}

function update(node, child) {
  if (!child.selector) {
    if (node.textContent !== String(child)) node.textContent = child;
    return;
  }
  render(node, child.children);
  for (const [name, value] of Object.entries(child.attributes)) {
    // The content security policy allows the style property, but not the attribute.
    if (name === "style" || name.startsWith("on")) node[name] = value;
    else if (name === "value") setValue(node, String(value));
    else if (value === false || value == null) node.removeAttribute(name);
    else if (node.getAttribute(name) !== String(value)) node.setAttribute(name, value);
  }
}
