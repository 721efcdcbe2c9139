// The table of collections: polls collections.json, and searches, sorts and pages it in the browser.

import { problemOf, request } from './server.js';
import { count, element, plural } from './text.js';

const POLL_MS = 2000;
const TIMEOUT_MS = 10_000;
const ROWS_OF_PAGE = 10;

const nameOf = row => row.name ?? `collection ${row.id}`;
const labelOf = row => (row.database && row.database !== 'default' ? `${row.database}.${row.name}` : nameOf(row));
const lagsOf = row => row.subscriptions.map(({ name, lag_ms }) => `${name ?? 'subscription'} ${age(lag_ms)}`).join(', ') || '–';
const estimate = (isEstimate, text) => (isEstimate ? `~${text}` : text);

// A value that is undefined is unknown. Numbers sort with the largest first.
const columns = [
  { title: 'Collection', value: nameOf, text: nameOf },
  { title: 'Database', value: row => row.database, text: row => row.database },
  { title: 'State', value: row => row.state, text: row => row.state },
  {
    title: 'Rows', isNumber: true, hint: '~ marks a count that may include deleted or expired rows',
    value: row => row.rows, text: row => estimate(row.rows_estimated, count(row.rows)),
  },
  {
    title: 'Unflushed', isNumber: true, hint: 'Rows that are in the log, but not yet in files',
    value: row => row.unflushed_rows, text: row => count(row.unflushed_rows),
  },
  {
    title: 'Unindexed', isNumber: true, hint: 'Rows that wait for an index. Searches scan them',
    value: row => row.unindexed_rows, text: row => count(row.unindexed_rows),
  },
  {
    title: 'Last write', isNumber: true, hint: '~ means that compaction may have removed a later delete',
    value: row => row.last_write_ms,
    text: row => (row.last_write_ms === 0 ? '–' : estimate(row.last_write_estimated, new Date(row.last_write_ms).toLocaleString('sv-SE'))),
  },
  {
    title: 'Subscription lag', isNumber: true, hint: 'The age of the position that each named subscription has acknowledged',
    value: row => row.subscriptions && (row.subscriptions[0]?.lag_ms ?? -1), text: lagsOf,
  },
];

function age(milliseconds) {
  const seconds = milliseconds / 1000;
  if (seconds < 100) return `${seconds.toFixed(1)} s`;
  return seconds < 7200 ? `${Math.round(seconds / 60)} min` : `${(seconds / 3600).toFixed(1)} h`;
}

/** Shows the table in `host`. Selecting a collection narrows `pipeline` to it, and is kept in the address of the page. */
export function mountCollections(host, pipeline, pace) {
  new CollectionTable(host, pipeline, pace).poll();
}

class CollectionTable {
  /** Null while the figures are unknown. */
  #rows = null;
  #problem = 'Loading …';
  #sortedBy = null;
  #page = 0;

  constructor(host, pipeline, pace) {
    this.pipeline = pipeline;
    this.pace = pace;
    this.search = element('input', {
      type: 'search', placeholder: 'Name, database or id', 'aria-label': 'Search the collections', oninput: () => this.#turnTo(0),
    });
    this.summary = element('small', {});
    this.previous = element('button', { type: 'button', onclick: () => this.#turnTo(this.#page - 1) }, 'Previous');
    this.next = element('button', { type: 'button', onclick: () => this.#turnTo(this.#page + 1) }, 'Next');
    this.headers = columns.map(column => element('th', { scope: 'col', title: column.hint, className: column.isNumber ? 'number' : '' },
      element('button', { type: 'button', onclick: () => this.#sortBy(column) }, column.title)));
    this.body = element('tbody', {});
    this.table = element('div', { className: 'rows', tabIndex: 0 },
      element('table', {}, element('thead', {}, element('tr', {}, ...this.headers)), this.body));
    this.selected = element('b', {});
    this.selection = element('p', { className: 'selection' }, 'The pipeline shows only ', this.selected, '. ',
      element('button', { type: 'button', onclick: () => this.#select(null) }, 'Show all collections'));
    host.append(element('div', { className: 'tools' }, this.search, this.summary, this.previous, this.next), this.table, this.selection);
    this.#select(new URLSearchParams(location.search).get('collection')?.match(/^\d{1,18}$/)?.[0] ?? null);
  }

  async poll() {
    for (;;) {
      if (!document.hidden && this.pace.mode !== 'paused') {
        await this.#read();
        this.#draw();
      }
      await new Promise(resolve => setTimeout(resolve, POLL_MS));
    }
  }

  async #read() {
    // No request while the stream fails: if a login is needed, each one would count as a failed login.
    if (this.pipeline.status === 'gone') {
      this.#fail(this.pipeline.problem);
      return;
    }
    try {
      const response = await request('collections.json', { signal: AbortSignal.timeout(TIMEOUT_MS) });
      this.#rows = await response.json();
    } catch (error) {
      this.#fail(problemOf(error));
    }
  }

  #fail(problem) {
    this.#rows = null;
    this.#problem = `The figures are unknown. ${problem}`;
  }

  #turnTo(page) {
    this.#page = page;
    this.#draw();
  }

  #sortBy(column) {
    this.#sortedBy = column;
    this.#turnTo(0);
  }

  #select(id) {
    const url = new URL(location.pathname, location.origin);
    if (id) url.searchParams.set('collection', id);
    history.replaceState(null, '', url.pathname + url.search);
    this.pipeline.select(id);
    this.#draw();
  }

  /** The rows that match the search: an exact match first, unless the user has chosen an order. */
  #matches() {
    const text = this.search.value.trim().toLowerCase();
    const found = this.#rows.filter(row => row.id === text || `${row.database ?? ''}.${nameOf(row)}`.toLowerCase().includes(text));
    const column = this.#sortedBy;
    if (column?.isNumber) return found.sort((a, b) => (column.value(b) ?? Number.MAX_VALUE) - (column.value(a) ?? Number.MAX_VALUE));
    if (column) return found.sort((a, b) => (column.value(a) ?? '').localeCompare(column.value(b) ?? ''));
    const isExact = row => row.id === text || nameOf(row).toLowerCase() === text;
    return found.sort((a, b) => isExact(b) - isExact(a));
  }

  #draw() {
    const found = this.#rows ? this.#matches() : [];
    const pages = Math.ceil(found.length / ROWS_OF_PAGE);
    if (this.#rows) this.#page = Math.max(0, Math.min(this.#page, pages - 1));
    const first = this.#page * ROWS_OF_PAGE;
    const shown = found.slice(first, first + ROWS_OF_PAGE);
    this.summary.textContent = this.#rows ? this.#summaryOf(found, first, shown) : this.#problem;
    this.previous.hidden = this.next.hidden = pages < 2;
    this.previous.disabled = this.#page === 0;
    this.next.disabled = this.#page >= pages - 1;
    this.table.hidden = shown.length === 0;
    this.headers.forEach((header, i) => {
      header.ariaSort = columns[i] !== this.#sortedBy ? null : columns[i].isNumber ? 'descending' : 'ascending';
    });
    this.#drawRows(shown);
    const id = this.pipeline.selected;
    const selected = this.#rows?.find(row => row.id === id);
    this.selection.hidden = id === null;
    this.selected.textContent = selected ? labelOf(selected) : `collection ${id}${this.#rows ? ', which does not exist' : ''}`;
  }

  #summaryOf(found, first, shown) {
    const range = shown.length < found.length ? `${count(first + 1)}–${count(first + shown.length)} of ` : '';
    const total = plural(found.length, 'collection') + (found.length < this.#rows.length ? ` found among ${count(this.#rows.length)}` : '');
    const hasNames = this.#rows.every(row => row.name);
    return range + total + (hasNames ? '' : '. Names are shown only on a loopback address, or with logins on.');
  }

  /** Updates the rows in place, so that a poll disturbs neither a click nor the focus. */
  #drawRows(shown) {
    while (this.body.rows.length > shown.length) this.body.deleteRow(-1);
    while (this.body.rows.length < shown.length) {
      this.body.append(element('tr', {}, element('th', { scope: 'row' }, element('button', { type: 'button' })),
        ...columns.slice(1).map(column => element('td', { className: column.isNumber ? 'number' : '' }))));
    }
    shown.forEach((row, i) => {
      const [heading, ...cells] = this.body.rows[i].cells;
      const isSelected = row.id === this.pipeline.selected;
      const button = heading.firstChild;
      Object.assign(button, { ariaPressed: String(isSelected), title: nameOf(row), onclick: () => this.#select(isSelected ? null : row.id) });
      [button, ...cells].forEach((cell, j) => {
        const isKnown = columns[j].value(row) !== undefined;
        const text = isKnown ? columns[j].text(row) : 'unknown';
        cell.classList.toggle('unknown', !isKnown);
        if (cell.textContent !== text) cell.textContent = text;
      });
    });
  }
}
