// The event stream as a picture of the pipeline that is always the newest (docs/formats/events.md).
// Who shows it decides how fast: see pace.js.

import { beginning, compare, parse } from './position.js';
import { follow } from './stream.js';

const entriesKept = 320;
const searchesKept = 6;

/**
 * Follows the stream at `url` until `close()`, through restarts of the server. `onChange` calls back whenever the picture has changed.
 * A tab that nobody sees lets go of the stream: a browser opens few connections to one address, and many tabs would use them up.
 */
export function connect(url = '/webui/events') {
  return new Pipeline(url);
}

class Pipeline {
  stations = [];
  logs = new Map();
  searches = [];
  takeovers = [];
  /** 'connecting', 'live' or 'gone'. */
  status = 'connecting';
  /** Why the status is 'gone'. */
  problem = '';
  /** Whether the server has failed to look up the shards and segments, and repeats what it knew. */
  isOutdated = false;
  lost = 0;
  /** The id of the collection to which the picture is narrowed, or null. */
  selected = null;
  #listeners = new Set();
  #heard = 0;
  #url;
  #following = null;
  #handlers = {
    snapshot: snapshot => this.#show(snapshot),
    log: log => this.#follow(log),
    segments: state => this.#describe(state),
    catalog: catalog => this.isOutdated = catalog.outdated,
    search: search => this.#searched(search),
    takeover: takeover => this.takeovers = [...this.takeovers, takeover].slice(-20),
    lost: lost => this.lost += lost.events,
  };
  #see = () => document.hidden ? this.#leave() : this.#open();

  constructor(url) {
    this.#url = url;
    document.addEventListener('visibilitychange', this.#see);
    if (!document.hidden) this.#open();
  }

  onChange(listener) {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  close() {
    document.removeEventListener('visibilitychange', this.#see);
    this.#leave();
    this.#listeners.clear();
  }

  select(id) {
    if (id === this.selected) return;
    this.selected = id;
    this.searches = this.searches.filter(search => this.includes(search.shard));
    this.#see();
  }

  /** A shard is named {log}_{collection id}v{number}. */
  includes(shard) {
    return this.selected === null || shard.slice(shard.lastIndexOf('_')).startsWith(`_${this.selected}v`);
  }

  /** The log that carries the collection, or the one that was written last. */
  find({ channel, collection } = {}) {
    if (channel) return this.logs.get(channel);
    const all = [...this.logs.values()];
    const logs = all.some(log => log.shards.length > 0) ? all.filter(log => log.shards.length > 0) : all;
    if (collection) return logs.find(log => log.shards.some(shard => shard.collection === collection));
    return logs.reduce((best, log) => ((log.entries.at(-1)?.time ?? -1) > (best?.entries.at(-1)?.time ?? -1) ? log : best), logs[0]);
  }

  #leave() {
    this.#following?.abort();
  }

  #open() {
    this.#leave();
    this.#following = new AbortController();
    this.status = 'connecting';
    const url = this.selected === null ? this.#url : `${this.#url}?collection=${this.selected}`;
    follow(url, this.#following.signal, events => this.#hear(events), problem => this.#fail(problem));
    this.#changed();
  }

  #hear(events) {
    for (const [name, data] of events) this.#handlers[name]?.(data);
    this.status = 'live';
    this.#changed();
  }

  #fail(problem) {
    this.status = 'gone';
    this.problem = problem;
    this.#changed();
  }

  #show({ stations, logs, outdated }) {
    this.stations = stations;
    this.isOutdated = outdated;
    const before = this.logs;
    // Versions go on: who has drawn the old picture must see that this is another.
    this.logs = new Map(logs.map(({ log }) => [log, { ...newLog(log), version: before.get(log)?.version ?? 0 }]));
    for (const log of logs) {
      this.#follow(log);
      this.#describe(log);
    }
  }

  #follow({ log: name, entries, marks, readers }) {
    const log = this.#log(name);
    log.version++;
    for (const told of entries) {
      const entry = { ...told, position: parse(told.position) };
      const known = log.byPosition.get(told.position);
      if (known) {
        Object.assign(known, entry);
        continue;
      }
      log.byPosition.set(told.position, entry);
      // They come in order but for those that were on their way while the stream began.
      const at = log.entries.findLastIndex(other => compare(other.position, entry.position) < 0);
      log.entries.splice(at + 1, 0, entry);
    }
    for (const gone of log.entries.splice(0, Math.max(0, log.entries.length - entriesKept))) log.byPosition.delete(gone.position.text);
    log.marks = parseAll(marks);
    log.readers = parseAll(readers);
  }

  #describe({ log: name, term, written_here: isWrittenHere, shards, segments, segment_counts: segmentCounts = {}, held_by: heldBy }) {
    if (!shards) return;
    const log = this.#log(name);
    log.version++;
    Object.assign(log, { term, isWrittenHere, shards, segments, segmentCounts, heldBy });
    if (this.selected === null) return;
    log.shards = shards.filter(({ shard }) => this.includes(shard));
    log.segments = segments.filter(({ shard }) => this.includes(shard));
    log.segmentCounts = {};
    for (const { state } of log.segments) log.segmentCounts[state] = (log.segmentCounts[state] ?? 0) + 1;
  }

  #searched(search) {
    if (search.shard && !this.includes(search.shard)) return;
    // A server that was started again counts from one again.
    this.searches = [...this.searches, { ...search, key: ++this.#heard }].slice(-searchesKept);
    const log = [...this.logs.values()].find(other => other.shards.some(shard => shard.shard === search.shard));
    if (!log) return;
    log.searches = this.searches.filter(other => log.shards.some(shard => shard.shard === other.shard));
    log.version++;
  }

  #log(name) {
    if (!this.logs.has(name)) this.logs.set(name, newLog(name));
    return this.logs.get(name);
  }

  #changed() {
    for (const listener of this.#listeners) listener();
  }
}

const parseAll = marks => Object.fromEntries(Object.entries(marks).map(([name, position]) => [name, parse(position)]));

const newLog = name => ({
  version: 0, name, term: 0, isWrittenHere: true, heldBy: undefined,
  shards: [], segments: [], segmentCounts: {}, searches: [], entries: [], byPosition: new Map(),
  marks: { durable: beginning, confirmed: beginning, in_files: beginning, truncated: beginning }, readers: {},
});
