import { byId, count, duration, el, plural } from './dom.js';

const STAGES = ['read', 'durable', 'searchable', 'embed'];

/** Shows the latest file change with the time of each stage, until it is closed. */
export function mountUpdates() {
  const bar = byId('update');
  let shown, closed, isRename;

  function close() {
    closed = shown;
    bar.hidden = true;
  }

  return updates => {
    const last = updates.at(-1);
    if (idOf(last) !== shown) {
      // A rename adds the new name and removes the old one, and the bar shows the new name.
      const before = updates.at(-2);
      isRename = last?.passages === 0 && before?.passages > 0 && before.embedded === 0 && idOf(before) !== shown;
    }
    shown = idOf(last);
    bar.hidden = !last || shown === closed;
    if (bar.hidden) return;
    bar.replaceChildren(
      el('button', { class: 'link close', type: 'button', title: 'Close', 'aria-label': 'Close the timing bar', onclick: close }),
      ...describe(isRename ? updates.at(-2) : last));
  };
}

const idOf = update => update && `${update.number} ${update.read}`; // Numbers restart with the program.

function describe(update) {
  const isPending = update.embedded > 0 && update.embed === 0;
  const outcome = update.passages === 0 ? 'removed'
    : `saved · ${count(update.embedded)} of ${plural(update.passages, 'passage')} ${isPending ? 'to embed' : 'embedded'}`;
  return [
    el('p', {}, el('strong', {}, update.path), ` ${outcome} · ${duration(STAGES.reduce((sum, stage) => sum + update[stage], 0))}`),
    el('dl', {}, STAGES.map(stage => {
      const time = stage === 'embed' && isPending ? '…' : duration(update[stage]);
      const part = el('div', { class: stage }, el('dt', {}, stage), el('dd', {}, time));
      part.style.flexGrow = update[stage];
      return part;
    }))];
}
