import { byId, count, duration, el, plural } from './dom.js';

const KEY = 'minimilvus.last-update';
const STAGES = ['read', 'embed', 'durable', 'searchable'];

/** Shows the latest file change with the time of each stage, and returns the changes that this tab has not seen yet. */
export function showUpdates(updates) {
  const last = updates.at(-1);
  byId('update').hidden = !last;
  if (!last) return [];
  const outcome = last.passages > 0 ? `saved · ${count(last.embedded)} of ${plural(last.passages, 'passage')} embedded` : 'removed';
  byId('update').replaceChildren(
    el('p', {}, el('strong', {}, last.path), ` ${outcome} · ${duration(STAGES.reduce((sum, stage) => sum + last[stage], 0))}`),
    el('dl', {}, STAGES.map(stage => {
      const bar = el('div', { class: stage }, el('dt', {}, stage), el('dd', {}, duration(last[stage])));
      bar.style.flexGrow = last[stage];
      return bar;
    })));
  // Compared by content, because the numbers restart with the program.
  const seen = updates.findIndex(update => JSON.stringify(update) === sessionStorage.getItem(KEY));
  sessionStorage.setItem(KEY, JSON.stringify(last));
  return updates.slice(seen + 1);
}
