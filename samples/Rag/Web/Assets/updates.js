import { byId, count, duration, el, plural } from './dom.js';

const KEY = 'minimilvus.last-update';
const STAGES = ['read', 'durable', 'searchable', 'embed'];

/** Shows the latest file change with the time of each stage, and refreshes the views. */
export function showUpdates(updates, views) {
  byId('update').hidden = updates.length === 0;
  if (updates.length === 0) return;
  const seen = updates.findIndex(update => JSON.stringify(update) === sessionStorage.getItem(KEY)); // Numbers restart with the program.
  sessionStorage.setItem(KEY, JSON.stringify(updates.at(-1)));
  const changes = updates.slice(seen + 1);
  const last = changes.slice(-2).findLast(change => change.passages > 0) ?? updates.at(-1); // A rename shows the new name.
  const isPending = last.embedded > 0 && last.embed === 0;
  const outcome = last.passages > 0 ? `saved · ${count(last.embedded)} of ${plural(last.passages, 'passage')} ${isPending ? 'to embed' : 'embedded'}` : 'removed';
  byId('update').replaceChildren(
    el('p', {}, el('strong', {}, last.path), ` ${outcome} · ${duration(STAGES.reduce((sum, stage) => sum + last[stage], 0))}`),
    el('dl', {}, STAGES.map(stage => {
      const bar = el('div', { class: stage }, el('dt', {}, stage), el('dd', {}, stage === 'embed' && isPending ? '…' : duration(last[stage])));
      bar.style.flexGrow = last[stage];
      return bar;
    })));
  // If the last change seen is no longer listed, any file may have changed.
  const isChanged = ({ source, path }) => seen < 0 || changes.some(change => change.source === source && change.path === path);
  if (changes.length > 0) views.forEach(view => view.refresh(isChanged));
}
