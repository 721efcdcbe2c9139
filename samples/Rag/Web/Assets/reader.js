import { hiddenLabel } from './answer.js';
import { get } from './api.js';
import { byId, el } from './dom.js';

const BLOCKS_A_PART = 100; // The browser skips the layout of off-screen parts.

/** Shows a document, with the quoted sentence highlighted and scrolled into view. */
export function mountReader(notify) {
  const [region, title, text] = [byId('document'), byId('document-title'), byId('document-text')];
  let latest = 0, cameFrom, current, version, library;

  region.addEventListener('keydown', event => {
    if (event.key === 'Escape') cameFrom?.focus();
  });

  /** @param place The source and path; to highlight a quote, also its place, start, length and text. */
  async function open(place, { focus = true, scroll = true } = {}) {
    current = place;
    version = library?.storedVersion(place) ?? null;
    const mine = ++latest;
    cameFrom = focus ? document.activeElement : undefined;
    let view;
    try {
      view = await get('/api/document', { source: place.source, path: place.path });
    } catch (error) {
      if (mine === latest) showMessage(error.message);
      if (focus) notify(error.message, true);
      return;
    }
    if (mine !== latest) return; // A later request superseded this one.
    const start = place.text ? find(view.text, place) : -1;
    title.textContent = place.place && start === place.start ? `${view.title}, ${place.place}` : view.title;
    text.replaceChildren(...parts(view, start, start < 0 ? 0 : place.length));
    if (place.text && start < 0) {
      text.prepend(el('p', { class: 'empty' }, 'The document has changed and no longer contains this sentence.'));
    }
    if (scroll || start >= 0) scrollToMark();
    if (focus) {
      region.focus({ preventScroll: true });
      region.scrollIntoView({ block: 'nearest' });
    }
  }

  function scrollToMark() {
    const marks = [...text.querySelectorAll('mark')];
    if (marks.length === 0) {
      region.scrollTop = 0;
      return;
    }
    // An off-screen part has an estimated height until it is rendered, and would then push the mark out of view.
    const part = marks[0].closest('.part');
    for (const near of [part.previousElementSibling, part, part.nextElementSibling]) near?.classList.add('rendered');
    const [top, bottom] = [marks[0].getBoundingClientRect().top, marks.at(-1).getBoundingClientRect().bottom];
    const spare = Math.max(0, region.clientHeight - title.offsetHeight - (bottom - top));
    region.scrollTop += top - region.getBoundingClientRect().top - title.offsetHeight - spare / 3;
  }

  function showMessage(message) {
    title.textContent = 'The document';
    text.replaceChildren(el('p', { class: 'empty' }, message));
  }

  /** Follows the version of the open document. */
  function setLibrary(value) {
    library = value;
    if (!current || library.storedVersion(current) === version) return;
    version = library.storedVersion(current);
    if (version) {
      open(current, { focus: false, scroll: false });
    } else {
      latest++;
      showMessage(`${current.path} is no longer stored.`);
    }
  }

  return { open, setLibrary };
}

/** The occurrence of a quote nearest to its old offset, or -1. The file may have been edited since the answer. */
function find(text, { start, text: quote }) {
  const flat = text.replaceAll('\n', ' '); // Quotes contain no line breaks.
  const [before, after] = [flat.lastIndexOf(quote, start), flat.indexOf(quote, start)];
  return before < 0 || (after >= 0 && after - start < start - before) ? after : before;
}

function parts({ text, blocks }, start, length) {
  const all = blocks.length > 0 ? blocks : [{ kind: 'code', start: 0, length: text.length, level: 0, page: null }];
  const result = [];
  let page = null;
  all.forEach((block, index) => {
    if (index % BLOCKS_A_PART === 0) result.push(el('div', { class: 'part' }));
    const part = result.at(-1);
    if (block.page !== null && block.page !== page) part.append(el('p', { class: 'page' }, `page ${page = block.page}`));
    part.append(element(block, [block.isHidden && hiddenLabel(), marked(text, block, start, start + length)]));
  });
  return result;
}

function element({ kind, level }, children) {
  switch (kind) {
    case 'heading': return el('h3', { 'aria-level': Math.min(6, level + 2) }, children);
    case 'listItem': return el('div', { class: 'item' }, children);
    case 'tableRow': return el('div', { class: 'cells' }, children);
    case 'code': return el('pre', {}, children);
    default: return el('p', {}, children);
  }
}

/** The block's text, split at the start and end of the highlight. */
function marked(text, block, start, end) {
  const last = block.start + block.length;
  const [from, to] = [Math.min(Math.max(start, block.start), last), Math.min(Math.max(end, block.start), last)];
  return from < to
    ? [text.slice(block.start, from), el('mark', {}, text.slice(from, to)), text.slice(to, last)]
    : [text.slice(block.start, last)];
}
