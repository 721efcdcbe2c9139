// The path of one entry or search: its stations in chronological order.

import { format } from './position.js';
import { bytes, clock, count, duration, element, plural, rowsOf } from './text.js';

const noteOf = {
  insert: entry => plural(entry.rows, 'row'),
  delete: entry => plural(entry.rows, 'key to delete', 'keys to delete'),
  tick: () => 'all earlier writes are in the log',
  segment: () => 'a segment begins',
  flush: () => 'a segment is full, or a flush was requested',
  transaction: () => 'the entries between begin and commit are applied atomically',
  ddl: () => 'a schema change',
};

const words = message => message.replace(/(?<=[a-z])[A-Z]/g, letter => ` ${letter.toLowerCase()}`);

export const nameOf = entry => words(entry.message);

export const describe = entry => `${nameOf(entry)}, ${noteOf[entry.kind]?.(entry) ?? entry.kind}`;

/** The path of a log entry, including the later stations of its segment. */
export function wayOfEntry(entry, log, stations) {
  const segment = log.segments.find(other => other.segment === entry.segment);
  const shard = log.shards.find(other => other.shard === entry.shard);
  const times = { ...(entry.kind === 'insert' ? segment?.stations : {}), ...entry.stations };
  const facts = [
    ['log position', format(entry.position)], ['size', bytes(entry.bytes)], ['stamped', clock(entry.time)],
    shard && ['collection', shard.collection ?? shard.shard],
    entry.segment && ['segment', `${entry.segment}${segment ? `, ${segment.state}, ${rowsOf(segment)}` : ''}`],
  ].filter(Boolean);

  // An entry that was written before a restart still reaches the later stations.
  const wasSeenWritten = 'stamped' in times || 'durable' in times;
  const unknown = 'Its write timings are unknown: they are recorded only for viewers, and lost at a restart.';
  return element('section', { className: 'way' },
    element('h3', {}, `${nameOf(entry)} `, element('small', {}, noteOf[entry.kind]?.(entry) ?? '')),
    listOfFacts(facts),
    wasSeenWritten ? null : element('p', { className: 'soft' }, unknown),
    timeline(times, stations.filter(station => station.way === 'row')));
}

/** The path of a search, and what it waited for. */
export function wayOfSearch(search, stations) {
  return element('section', { className: 'way' },
    element('h3', {}, 'Search ', element('small', {}, plural(search.results, 'result'))),
    element('p', {}, waitedFor(search)),
    timeline(search.stations, stations.filter(station => station.way === 'search')));
}

/** A sentence that names the shards on which the query node had to catch up before the search could run. */
export function waitedFor(search) {
  const waited = search.shards.filter(shard => shard.waited);
  if (waited.length === 0 && !hasAllShards(search)) return 'Whether it waited is unknown: not every shard reported to this process.';
  if (waited.length === 0) return 'It did not wait: the query node had already read every entry that the search needed.';
  const shards = waited.length === 1 ? `shard ${waited[0].shard}` : `${count(waited.length)} shards`;
  return `It waited ${timeWaited(search, waited)} until the query node had read ${shards} up to the timestamp of the search.`;
}

/** A short form of waitedFor. */
export function waitedBriefly(search) {
  const waited = search.shards.filter(shard => shard.waited);
  if (waited.length > 0) return `waited ${timeWaited(search, waited)} for the log`;
  return hasAllShards(search) ? 'did not wait for the log' : 'may have waited for the log';
}

/** In a cluster, the query nodes run in other processes. */
const hasAllShards = search => search.shards.length >= search.shard_count;

function timeWaited({ stations }, shards) {
  // If the owner of a log is slow to confirm its tick, the proxy waits for the shards before it sends the search.
  const ready = Math.max(...shards.map(shard => shard.ready));
  return duration(ready - (ready < stations.sent ? stations.received : stations.sent));
}

export const took = search => Math.max(...Object.values(search.stations)) - Math.min(...Object.values(search.stations));

const listOfFacts = facts => element('dl', { className: 'facts' },
  ...facts.map(([name, value]) => element('div', {}, element('dt', {}, name), element('dd', {}, value))));

function timeline(times, stations) {
  const reached = stations.filter(station => station.name in times).sort((a, b) => times[a.name] - times[b.name] || a.number - b.number);
  const start = times[reached[0]?.name];
  let before = start;
  return element('ol', { className: 'stations' }, ...reached.map(station => {
    const step = times[station.name] - before;
    before = times[station.name];
    const item = element('li', { title: `src/${station.file}.cs` },
      element('span', { className: 'at' }, before === start ? 'start' : `+${duration(before - start)}`),
      element('span', { className: 'name' }, station.name),
      element('span', { className: 'then' }, station.then));
    // The scale is logarithmic, because steps range from microseconds to minutes.
    item.style.setProperty('--step', `${Math.min(100, Math.max(1, 12 * Math.log2(1 + step * 20)))}%`);
    return item;
  }));
}
