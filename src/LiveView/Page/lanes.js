// The lanes below the entries: what each of the two readers has built from the same log.

import { endAt, endOf } from './cells.js';
import { element, rowsOf } from './text.js';
import { waitedFor } from './way.js';

export const readers = [
  { name: 'query node', title: 'Query node', does: 'searchable immediately' },
  { name: 'data node', title: 'Data node', does: 'flushes to files' },
];

export const newLanes = () => readers.map(reader => element('div', { className: `lane ${reader.name.replace(' ', '-')}` }));

/** Consecutive inserts into one segment form one bar. `choose` is called with a search that was clicked. */
export function drawLanes(lanes, log, places, choose, { rowCounts = true, includes }) {
  const included = places.filter(({ entry }) => entry?.shard && includes(entry.shard));
  const segments = new Map(log.segments.map(segment => [segment.segment, segment]));
  readers.forEach((reader, i) => {
    const end = endOf(places, log.readers[reader.name] ?? log.marks.truncated);
    const read = element('span', { className: 'read' });
    read.style.width = `${end}px`;
    for (const old of lanes[i].querySelectorAll('.read, .run')) old.remove();
    lanes[i].prepend(read, ...runsOf(included, end).map(run => drawRun(run, reader, segments.get(run.segment), rowCounts)));
  });
  drawSearches(lanes[0], searchesOf(log, places), choose);
}

function runsOf(places, end) {
  const runs = [];
  for (const { x, width, entry } of places) {
    if (!entry || entry.kind !== 'insert' || x >= end) continue;
    const last = runs.at(-1);
    if (last?.segment === entry.segment) last.end = x + width;
    else runs.push({ segment: entry.segment, x, end: x + width });
  }
  return runs;
}

function drawRun({ segment: id, x, end }, reader, segment, rowCounts) {
  const text = segment ? labelOf(reader.name, segment, rowCounts) : `segment ${id}`;
  const drawn = element('span', { className: `run ${segment?.state ?? ''}`, title: text }, end - x > 60 ? element('span', {}, text) : null);
  drawn.style.left = `${x}px`;
  drawn.style.width = `${end - x}px`;
  return drawn;
}

function labelOf(reader, { segment, state, into, ...size }, rowCounts) {
  const rows = rowCounts ? rowsOf(size) : 'rows';
  if (reader === 'query node') return `segment ${segment}: ${state === 'growing' ? 'growing' : state === 'indexed' ? 'with its index' : state}${rowCounts ? `, ${rows}` : ''}`;
  return {
    growing: `buffering ${rows}`, writing: `flushing ${rows}`, sealed: `in files: ${rows}`, indexed: `in files, indexed: ${rows}`,
    compacting: 'is being compacted', compacted: `compacted into ${into ?? 'another'}`,
  }[state];
}

/** The newest search at each position. It saw every entry to its left. */
function searchesOf(log, places) {
  const byPlace = new Map(log.searches.map(search => [endAt(places, search.up_to), search]));
  return [...byPlace].filter(([x]) => x > 0);
}

/** Reuses the buttons, because replacing one would lose a click in progress. */
function drawSearches(lane, searches, choose) {
  const known = new Map([...lane.querySelectorAll('.search')].map(drawn => [drawn.dataset.search, drawn]));
  for (const [x, search] of searches) {
    const drawn = known.get(String(search.key)) ?? newSearch(search, choose);
    known.delete(drawn.dataset.search);
    drawn.style.left = `${x}px`;
    if (!drawn.isConnected) lane.append(drawn);
  }
  for (const old of known.values()) old.remove();
}

function newSearch(search, choose) {
  const title = `A search that saw everything up to here. ${waitedFor(search)}`;
  const drawn = element('button', { type: 'button', className: 'search', title, 'aria-label': title, onclick: () => choose(search) });
  drawn.dataset.search = search.key;
  return drawn;
}
