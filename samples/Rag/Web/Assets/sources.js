import { post, remove } from './api.js';
import { byId, count, duration, el, plural } from './dom.js';

const OPEN_MAX = 30; // A source with more files starts collapsed.

/**
 * The list of sources with their files, and the indexing jobs. A removed item keeps its place until the page is reloaded, so that the
 * next one does not move under the pointer, and offers to undo the removal.
 */
export function mountSources({ open, notify }) {
  const rows = new Map();
  const list = byId('source-list');
  const jobs = new Map();

  byId('path-form').addEventListener('submit', async event => {
    event.preventDefault();
    const path = byId('path');
    try {
      await post('/api/folders', { path: path.value });
      path.value = '';
    } catch (error) {
      notify(error.message, true);
    }
  });

  const attempt = action => action.catch(error => notify(error.message, true));

  function row(id) {
    const tick = el('input', {
      type: 'checkbox',
      onchange: () => post('/api/tick', { source: id, isTicked: tick.checked }).catch(error => {
        tick.checked = source.isTicked;
        notify(error.message, true);
      }),
    });
    const name = el('span');
    const sure = isSure => {
      const verb = isGone ? 'Undo' : isSure ? 'Really remove?' : 'Remove';
      forget.classList.toggle('sure', isSure && !isGone);
      forget.textContent = verb;
      forget.setAttribute('aria-label', isGone ? `Undo the removal of ${source.name}`
        : isSure ? `Really remove ${source.name}?` : `Remove ${source.name}`);
    };
    const forget = el('button', {
      class: 'link remove', type: 'button', onblur: () => sure(false),
      onclick: event => {
        if (event.detail > 1) return; // The second half of a double click neither confirms nor undoes.
        if (isGone) restore(lastPaths);
        else if (forget.classList.contains('sure')) attempt(post('/api/remove', { source: id }));
        else sure(true);
      },
    }, 'Remove');
    const folder = el('p', { class: 'folder' });
    const summary = el('summary');
    const files = el('ul', { class: 'files' });
    const details = el('details', { class: 'indexed', ontoggle: () => fill() }, summary, files);
    const [skippedSummary, skippedFiles] = [el('summary'), el('ul')];
    const skippedDetails = el('details', { class: 'skipped', ontoggle: () => fill() }, skippedSummary, skippedFiles);
    const element = el('li', { class: 'source' },
      el('div', { class: 'row' }, el('label', {}, tick, name), id !== 'documentation' && forget), folder, details, skippedDetails);
    const rendered = new Map();
    const isEditable = id === 'dropped' || id === ''; // The source without an id has the typed sentences.
    const listed = new Map();
    let source, lastPaths = [], isGone = false;
    tick.disabled = id === '';

    function restore(paths) {
      if (id === 'dropped') attempt(post('/api/restore', paths));
      else if (id === '') attempt(Promise.all(paths.map(text => post('/api/notes', { text }))));
      else attempt(post('/api/folders', { path: source.folder }));
    }

    /** Undo takes the place of the count. The place of the cross stays empty, for the second half of a double click. */
    const controls = ({ path, passages, isRemoved }) => [
      isRemoved && isEditable
        ? el('button', {
          class: 'link undo', type: 'button', 'aria-label': `Undo the removal of ${path}`, onclick: () => restore([path]),
        }, 'Undo')
        : el('small', { class: 'count' }, id !== '' && passages > 0 && count(passages)),
      isEditable && el('button', {
        class: 'link remove-file', type: 'button', title: 'Remove', 'aria-label': `Remove ${path}`,
        // The first half of a double click may have dismissed a notice that covered this button.
        onclick: event => event.detail <= 1 && attempt(post('/api/remove', { source: id, path })),
      })];

    function fill() {
      const all = [...listed.values()];
      render(files, all.filter(file => file.passages > 0), file => el('li', { class: file.isRemoved && 'removed' },
        id === '' || file.isRemoved ? el('span', { class: 'name' }, file.path)
          : el('button', { class: 'link name', type: 'button', onclick: () => open({ source: id, path: file.path }) }, file.path),
        Boolean(file.detectedEncoding) && el('small', { class: 'encoding' }, `read as ${file.detectedEncoding}`),
        Boolean(file.warning) && el('small', { class: 'warning' }, file.warning),
        controls(file)));
      const groups = Map.groupBy(all.filter(file => file.skippedBecause), file => file.skippedBecause);
      render(skippedFiles, [...groups].sort(([, [a]], [, [b]]) => b.isFailure - a.isFailure), ([reason, group]) => el('li', {},
        el('strong', { class: group[0].isFailure ? 'bad' : '' }, `${reason} (${count(group.filter(file => !file.isRemoved).length)})`),
        isEditable
          ? group.map(file => el('div', { class: file.isRemoved && 'removed' }, el('small', { class: 'name' }, file.path), controls(file)))
          : el('small', {}, group.map(file => file.path).join(', '))));
    }

    /** Skips a collapsed list, which may be very long, and an unchanged one, which may hold the focus. */
    function render(target, items, item) {
      if (!target.parentElement.open) return;
      const text = JSON.stringify(items);
      if (rendered.get(target) === text) return;
      rendered.set(target, text);
      target.replaceChildren(...items.map(item));
    }

    /** @param value Undefined if the source has been removed. */
    function update(value) {
      const wasEmpty = ![...listed.values()].some(file => file.passages > 0);
      isGone = !value;
      source = value ?? source;
      const present = value?.files ?? [];
      const failed = new Set(value?.skipped.flatMap(group => group.isFailure ? group.paths : []));
      if (present.length > 0) lastPaths = present.map(file => file.path);
      if (!isEditable && !isGone) listed.clear();
      listed.forEach(file => { file.isRemoved = true; });
      for (const { path, passages, warning, detectedEncoding, skippedBecause } of present) {
        // A new file goes last.
        listed.set(path, { path, passages, warning, detectedEncoding, skippedBecause, isFailure: failed.has(path) });
      }
      const indexed = present.filter(file => file.passages > 0);
      const skipped = present.filter(file => file.skippedBecause);
      const passages = present.reduce((sum, file) => sum + file.passages, 0);
      name.textContent = source.name;
      folder.textContent = source.folder ?? '';
      folder.hidden = !source.folder;
      tick.checked = source.isTicked;
      element.classList.toggle('off', !source.isTicked);
      element.classList.toggle('removed', isGone);
      sure(forget.classList.contains('sure'));
      summary.textContent = isGone ? 'removed'
        : id === '' ? plural(passages, 'sentence')
        : present.length > 0 ? `${plural(indexed.length, 'file')}, ${plural(passages, 'passage')}`
        : source.isTicked ? 'nothing read yet' : 'indexed when you tick it';
      const errors = failed.size > 0 ? `, ${count(failed.size)} with errors` : '';
      skippedSummary.textContent = `${plural(skipped.length, 'file')} skipped${errors}`;
      if (isEditable && wasEmpty && indexed.length === 0 && skipped.length > 0) skippedDetails.open = true; // Nothing else to show.
      skippedDetails.hidden = ![...listed.values()].some(file => file.skippedBecause);
      if (wasEmpty && indexed.length > 0) details.open = id !== 'documentation' && indexed.length <= OPEN_MAX;
      fill();
    }
    return { element, update };
  }

  /** A new source goes below the others, and above the built-in pages. */
  function showSources(sources) {
    for (const { id } of sources.filter(source => !rows.has(source.id))) {
      const added = row(id);
      list.insertBefore(added.element, rows.get('documentation')?.element ?? null);
      rows.set(id, added);
    }
    rows.forEach(({ update }, id) => update(sources.find(source => source.id === id)));
  }

  function job(id) {
    const title = el('strong');
    const now = el('small', { class: 'now' });
    const bar = el('progress', { 'aria-label': 'Passages read' });
    const stop = el('button', { class: 'link', type: 'button', onclick: () => attempt(remove(`/api/jobs/${id}`)) });
    const element = el('li', {}, el('div', { class: 'row' }, title, stop), now, bar);
    byId('jobs').append(element);
    return {
      element,
      update({ doing, name, progress, error }) {
        title.textContent = error ? name : `${doing} ${name}`;
        stop.textContent = error ? 'Dismiss' : 'Stop';
        bar.hidden = Boolean(error);
        element.className = error ? 'failed' : doing === 'Reading' ? '' : 'brief';
        now.classList.toggle('bad', Boolean(error));
        if (error) now.textContent = error;
        else if (!progress || progress.passagesTotal === 0) {
          bar.removeAttribute('value');
          now.textContent = progress?.path ?? 'queued';
        } else {
          [bar.max, bar.value] = [progress.passagesTotal, progress.passagesDone];
          const left = progress.left === null ? '' : ` · ${duration(Math.max(1000, progress.left)).replace(/\.\d+/, '')} left`;
          now.textContent = `${count(progress.passagesDone)} of ${plural(progress.passagesTotal, 'passage')}${left} · ${progress.path}`;
        }
      },
    };
  }

  function vectorFront() {
    const [now, note] = [el('small', { class: 'now' }), el('small')];
    const bar = el('progress', { 'aria-label': 'Passages embedded' });
    const element = el('li', { class: 'vectors brief' }, el('strong', {}, 'Adding vectors'), now, bar, note);
    byId('jobs').append(element);
    return {
      element,
      update({ progress, error }) {
        [bar.max, bar.value] = [progress.passagesTotal, progress.passagesDone];
        now.textContent = `${count(progress.passagesDone)} of ${plural(progress.passagesTotal, 'passage')}`;
        note.textContent = error ? `Retrying ${error}` : 'The others are found only by keyword so far.';
        note.classList.toggle('bad', Boolean(error));
      },
    };
  }

  function showJobs(running) {
    for (const [id, { element }] of jobs) {
      if (!running.some(one => one.id === id)) {
        element.remove();
        jobs.delete(id);
      }
    }
    for (const one of running) {
      if (!jobs.has(one.id)) jobs.set(one.id, one.progress?.front === 'vectors' ? vectorFront() : job(one.id));
      jobs.get(one.id).update(one);
    }
  }

  return { showSources, showJobs };
}
