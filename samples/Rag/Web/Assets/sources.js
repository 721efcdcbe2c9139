import { post, remove } from './api.js';
import { byId, count, duration, el, plural } from './dom.js';

const OPEN_MAX = 30; // A source with more files starts collapsed.

/** The list of sources with their files, and the indexing jobs. */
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
      forget.classList.toggle('sure', isSure);
      forget.textContent = isSure ? 'Really remove?' : 'Remove';
      forget.setAttribute('aria-label', isSure ? `Really remove ${source.name}?` : `Remove ${source.name}`);
    };
    const forget = el('button', {
      class: 'link remove', type: 'button', onblur: () => sure(false),
      onclick: () => forget.classList.contains('sure') ? attempt(post('/api/remove', { source: id })) : sure(true),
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
    let source, indexed;

    const removeButton = path => id === 'dropped' && el('button', {
      class: 'link remove-file', type: 'button', title: 'Remove', 'aria-label': `Remove ${path}`,
      onclick: () => attempt(post('/api/remove', { source: id, path })),
    });

    function fill() {
      render(files, indexed, file => el('li', {},
        el('button', { class: 'link', type: 'button', onclick: () => open({ source: id, path: file.path }) }, file.path),
        Boolean(file.warning) && el('small', { class: 'warning' }, file.warning),
        el('small', {}, count(file.passages)), removeButton(file.path)));
      render(skippedFiles, source.skipped, group => el('li', {},
        el('strong', { class: group.isFailure ? 'bad' : '' }, `${group.reason} (${count(group.paths.length)})`),
        el('small', {}, id === 'dropped' ? group.paths.map(path => el('span', {}, path, removeButton(path))) : group.paths.join(', '))));
    }

    /** Skips a collapsed list, which may be very long, and an unchanged one, which may hold the focus. */
    function render(target, items, item) {
      if (!target.parentElement.open) return;
      const text = JSON.stringify(items);
      if (rendered.get(target) === text) return;
      rendered.set(target, text);
      target.replaceChildren(...items.map(item));
    }

    function update(value) {
      const isNew = !indexed?.length && value.files.some(file => file.passages > 0);
      source = value;
      indexed = source.files.filter(file => file.passages > 0);
      const skipped = source.skipped.flatMap(group => group.paths);
      const failed = source.skipped.flatMap(group => group.isFailure ? group.paths : []);
      const passages = source.files.reduce((sum, file) => sum + file.passages, 0);
      name.textContent = source.name;
      folder.textContent = source.folder ?? '';
      folder.hidden = !source.folder;
      tick.checked = source.isTicked;
      element.classList.toggle('off', !source.isTicked);
      sure(forget.classList.contains('sure'));
      summary.textContent = source.files.length > 0 ? `${plural(indexed.length, 'file')}, ${plural(passages, 'passage')}`
        : source.isTicked ? 'nothing read yet' : 'indexed when you tick it';
      skippedSummary.textContent = `${plural(skipped.length, 'file')} skipped${failed.length > 0 ? `, ${count(failed.length)} with errors` : ''}`;
      skippedDetails.hidden = skipped.length === 0;
      if (isNew) details.open = id !== 'documentation' && indexed.length <= OPEN_MAX;
      fill();
    }
    return { element, update };
  }

  function showSources(sources) {
    for (const id of rows.keys()) {
      if (!sources.some(source => source.id === id)) {
        rows.get(id).element.remove();
        rows.delete(id);
      }
    }
    sources.forEach((source, index) => {
      if (!rows.has(source.id)) rows.set(source.id, row(source.id));
      const { element, update } = rows.get(source.id);
      update(source);
      if (list.children[index] !== element) list.insertBefore(element, list.children[index] ?? null);
    });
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
    const element = el('li', { class: 'vectors' }, el('strong', {}, 'Adding vectors'), now, bar, note);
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
