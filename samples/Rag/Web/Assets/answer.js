// The parts of an answer. A language model's output gets emphasis, bullets and code, but never HTML, links or images.
import { el } from './dom.js';

// A code block, inline code, a heading, bold and italic text.
const MARKDOWN = /```.*\n([^]*?)\n *```|`([^`\n]+)`|^#{1,6} (.+)|\B\*\*(\S.*?)\*\*|\B\*([^\s*][^*\n]*)\*\B/m;

/** @param open Shows a quote or passage in its document. */
export function answerBody(answer, open) {
  const passages = answer.context?.passages ?? [];

  function cite(quote, label) {
    if (!quote.source) return el('span', { class: 'meta', title: label && quote.text }, label ?? 'a sentence that you added');
    const place = quote.place ? `${quote.path}, ${quote.place}` : quote.path;
    return el('button', { class: 'link cite', type: 'button', title: label && place, 'aria-label': `Show ${place}`, onclick: () => open(quote) }, label ?? place);
  }

  /** [2] and [2, 5] link to the passages of those numbers. */
  const cited = text => text.split(/(\[\d+(?:, ?\d+)*\])/).map((piece, i) => i % 2 === 0 ? piece : piece.match(/\d+/g).map(number => {
    const source = [...passages, ...answer.quotes].find(one => one.number === Number(number));
    return source ? cite(source, `[${number}]`) : `[${number}]`;
  }));

  const written = text => text.split(MARKDOWN).map((piece, i) => piece && [
    () => cited(piece.replace(/(^|\n)( *)[-*] (?=\S|$)/g, (all, line, indent) => line || i === 0 ? `${line}${indent}• ` : all)),
    () => el('code', {}, piece), () => el('code', {}, piece),
    () => el('strong', {}, written(piece)), () => el('strong', {}, written(piece)), () => el('em', {}, cited(piece)),
  ][i % 6]());

  const quoted = quote => el('div', { class: 'quote' }, heading(quote), quote.isHidden && hiddenLabel(), sentences(quote), cite(quote));

  const unknown = ({ nearest }) => [
    el('p', { class: 'unknown' }, nearest ? 'I don’t know. The closest match:' : 'I don’t know. The ticked sources contain no close match.'),
    nearest && quoted(nearest),
  ];

  if (answer.written) return el('div', { class: 'answer' }, el('div', { class: 'written' }, written(answer.written)), !answer.isUnsure && answer.quotes.map(quoted));
  return el('div', { class: answer.isKnown && !answer.isUnsure ? 'answer' : 'answer muted' },
    answer.isUnsure && el('p', { class: 'unsure' }, el('strong', {}, 'Unsure'), ' This is the best match, but it may not answer your question.'),
    answer.isKnown ? answer.quotes.map(quoted) : unknown(answer));
}

export function hiddenLabel() {
  return el('small', { class: 'hidden-text', title: 'The document does not display this text when it opens.' }, 'Hidden text');
}

export function promptOf({ context }) {
  return context?.prompt.length > 0 && el('details', { class: 'prompt' },
    el('summary', {}, `The prompt, with ${context.passages.length === 1 ? 'one passage' : `${context.passages.length} passages`}`),
    context.prompt.map(({ role, text }) => [el('h4', {}, role), el('pre', {}, text)]));
}

/** The first part of a heading is the file's name, which the citation shows. */
function heading(quote) {
  const parts = quote.heading.split(' › ').slice(1);
  return parts.length > 0 && el('h4', {}, parts.join(' › '));
}

function sentences({ text, items = [] }) {
  if (items.every(start => start === 0)) return el('p', {}, text);
  const lines = items.map((start, i) => text.slice(start, items[i + 1]).trim());
  return [items[0] > 0 && el('p', {}, text.slice(0, items[0])),
    el('ul', {}, lines.map(line => el('li', { class: /^\d+[.)] /.test(line) && 'numbered' }, line)))];
}
