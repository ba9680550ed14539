// Builds and updates elements. Names and keys come from clients, so every string becomes text, never markup.
import {escaped} from './format.js';

/** @typedef {Node | string} Child */
/** @typedef {[title: string, className?: string, unit?: string]} Column */

/** @param {string} id */
export function by(id) {
  return /** @type {HTMLElement} */ (document.getElementById(id));
}

/** @param {Child[]} children */
function nodes(children) {
  return children.filter((child) => child !== '')
      .map((child) => typeof child === 'string' ? document.createTextNode(escaped(child)) : child);
}

/**
 * @template {keyof HTMLElementTagNameMap} Name
 * @param {Name} name @param {string} [className] @param {Child[]} children
 */
export function element(name, className, ...children) {
  const made = document.createElement(name);
  if (className) made.className = className;
  made.append(...nodes(children));
  return made;
}

/** @param {string} name @param {Record<string, string>} attributes @param {Node[]} children */
export function svgElement(name, attributes, ...children) {
  const made = document.createElementNS('http://www.w3.org/2000/svg', name);
  for (const [key, value] of Object.entries(attributes)) made.setAttribute(key, value);
  made.append(...children);
  return made;
}

/** @param {string} href @param {Child} text */
export function link(href, text) {
  return Object.assign(element('a', '', text), {href});
}

/** @param {Child[]} children */
export function note(...children) {
  return element('p', 'faint', ...children);
}

/** A message of the node, with the commands in backticks shown as code. @param {string} message */
export function prose(message) {
  return message.split(/`(brigade [^`]*)`/).map((part, i) => i % 2 ? element('code', '', part) : part);
}

/** Says why figures are missing or old, if they are. @param {{value?: unknown, problem?: string}} [reply] */
export function problemNote({value, problem} = {}) {
  return problem ? element('p', 'alarm', ...prose(`${value ? 'Not up to date' : 'Not available'}: ${problem}`)) : '';
}

/** Stands for a chart without points. @param {{problem?: string} | undefined} reply @param {string} what */
export function noChart(reply, what) {
  return element('p', 'empty faint', !reply ? 'Loading.' : reply.problem ? '' : `No ${what} to show yet.`);
}

/** @param {Child[]} parts @param {string} separator */
export function separated(parts, separator) {
  return parts.flatMap((part, i) => i ? [separator, part] : [part]);
}

/** @param {Column[]} columns @param {Child[][]} rows */
export function table(columns, rows) {
  /** @param {'th' | 'td'} name @param {Child[]} cells */
  const row = (name, cells) => element('tr', '', ...cells.map((cell, i) => element(name, columns[i][1], cell)));
  const titles = columns.map(([title, , unit]) =>
    unit ? element('span', '', title, element('small', '', unit)) : title);
  return element('table', '', row('th', titles), ...rows.map((cells) => row('td', cells)));
}

/** @param {Element} target @param {Element} source */
function copyAttributes(target, source) {
  for (const name of target.getAttributeNames()) {
    if (!source.hasAttribute(name)) target.removeAttribute(name);
  }
  for (const {name, value} of source.attributes) {
    if (target.getAttribute(name) === value) continue;
    // The content security policy forbids setting `style` as an attribute.
    if (name === 'style') /** @type {HTMLElement} */ (target).style.cssText = value;
    else target.setAttribute(name, value);
  }
}

/** @param {Node} parent @param {Child[]} children */
function patch(parent, children) {
  const wanted = nodes(children);
  wanted.forEach((child, i) => {
    const present = parent.childNodes[i];
    if (!present) {
      parent.appendChild(child);
    } else if (present.nodeName !== child.nodeName) {
      present.replaceWith(child);
    } else if (present instanceof Element && child instanceof Element) {
      copyAttributes(present, child);
      patch(present, [...child.childNodes]);
    } else if (present.nodeValue !== child.nodeValue) {
      present.nodeValue = child.nodeValue;
    }
  });
  while (parent.childNodes.length > wanted.length) parent.lastChild?.remove();
}

/**
 * Gives `parent` these children by changing only what differs, so that a redraw keeps the keyboard's focus and selected
 * text. It does not copy event listeners.
 * @param {Element} parent @param {Child[]} children
 */
export function update(parent, ...children) {
  const focused = parent.querySelector('a:focus');
  const [href, scope] = [focused?.getAttribute('href'), focused?.closest('table') ?? parent];
  patch(parent, children);
  if (!(focused instanceof HTMLElement) || (focused.isConnected && focused.getAttribute('href') === href)) return;
  // The rows have moved, and the focus follows its link.
  focused.blur();
  [...scope.querySelectorAll('a')].find((one) => one.getAttribute('href') === href)?.focus({preventScroll: true});
}

/**
 * Gives `parent` these very elements. An element loses the focus when it is moved, so the others move around it.
 * @param {Element} parent @param {Element[]} children
 */
export function place(parent, children) {
  const wanted = new Set(children);
  for (const present of [...parent.children]) {
    if (!wanted.has(present)) present.remove();
  }
  children.forEach((child, i) => {
    const focused = child.parentNode === parent && child.contains(document.activeElement);
    while (focused && parent.children[i] !== child) parent.append(parent.children[i]);
    if (parent.children[i] !== child) parent.insertBefore(child, parent.children[i] ?? null);
  });
}
