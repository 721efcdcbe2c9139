// Segments on their way: a column for each state, from the log to compacted files.

import { count, element, rowsOf } from './text.js';

const columns = [
  ['growing', 'Growing', 'in memory, from the log'],
  ['writing', 'Being written', 'full, being flushed'],
  ['sealed', 'Sealed', 'in files'],
  ['indexed', 'Indexed', 'with an index file'],
  ['compacting', 'Compacting', 'merged from several'],
  ['compacted', 'Compacted', 'replaced, retained briefly'],
];
const chipsShown = 8;

/** @param isNarrowed Whether the logs have only one collection's segments, which are then all shown. */
export function drawSegments(host, logs, isNarrowed) {
  const segments = logs.flatMap(log => log.segments.map(segment => ({
    ...segment, collection: log.shards.find(shard => shard.shard === segment.shard)?.collection ?? segment.shard,
  })));
  host.replaceChildren(...columns.map(([state, name, meaning]) => {
    const all = segments.filter(segment => segment.state === state);
    if (state === 'growing') all.sort((a, b) => (a.rows ?? 0) - (b.rows ?? 0));
    const here = isNarrowed ? all : all.slice(-chipsShown);
    const total = logs.reduce((sum, log) => sum + (log.segmentCounts[state] ?? 0), 0);
    return element('section', { className: `column ${state}` },
      element('h3', {}, `${name} `, element('b', {}, logs.length > 0 ? count(total) : 'unknown')),
      element('small', {}, meaning),
      element('ul', {}, ...here.reverse().map(segment =>
        element('li', { title: titleOf(segment) }, segment.collection, element('small', {}, rowsOf(segment))))),
      total > here.length ? element('small', {}, `${count(total - here.length)} more: `, element('a', { href: '#collections' }, 'select a collection')) : null);
  }));
}

const titleOf = segment => `segment ${segment.segment}`
  + (segment.into ? `, now in ${segment.into}` : '') + (segment.from ? `, merged from ${segment.from.join(', ')}` : '');
