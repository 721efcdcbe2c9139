// The page at /webui/: every log, the segments and the last searches, fed by one stream.

import { connect } from './pipeline.js';
import { mountCollections } from './collections.js';
import { drawFaults } from './faults.js';
import { drawRecall } from './recall.js';
import { drawSegments } from './segments.js';
import { request } from './server.js';
import { mountLegend, mountTape, paceControls } from './tape.js';
import { Pace } from './pace.js';
import { duration, element, plural } from './text.js';
import { took, waitedFor, wayOfSearch } from './way.js';

const CLUSTER_POLL_MS = 3000;
const at = id => document.getElementById(id);
const pipeline = connect('events');
const pace = new Pace();
const tapes = new Map();
let drawn = '';

mountLegend(at('legend'));
at('pace').append(paceControls(pace));
mountCollections(at('collections'), pipeline, pace);
pipeline.onChange(draw);
pace.onChange(draw);
pollCluster();

function draw() {
  const logs = [...pipeline.logs.values()];
  drawStatus();
  const busy = logs.filter(log => log.shards.length > 0);
  busy.forEach(log => place(log, at('logs')));
  const idle = logs.filter(log => log.shards.length === 0);
  at('idle').hidden = idle.length === 0;
  at('idle').querySelector('summary').textContent = `${plural(idle.length, 'log')} without ${pipeline.selected ? 'this' : 'a'} collection`;
  idle.filter(log => at('idle').open || tapes.has(log.name)).forEach(log => place(log, at('idle').querySelector('div')));
  for (const [name, tape] of tapes) {
    if (pipeline.logs.has(name)) continue;
    tape.close();
    tape.host.remove();
    tapes.delete(name);
  }
  if (pace.mode !== 'paused') drawRest(logs);
}

function drawStatus() {
  const live = pipeline.isOutdated ? 'Connected, but the shards and segments may be out of date' : 'Live';
  const text = { connecting: 'Connecting …', live, gone: pipeline.problem }[pipeline.status];
  if (at('status').textContent !== text) at('status').textContent = text;
  at('status').className = pipeline.status === 'live' && pipeline.isOutdated ? '' : pipeline.status;
  document.querySelector('main').classList.toggle('outdated', text !== 'Live');
}

function drawRest(logs) {
  const segments = JSON.stringify([pipeline.selected, logs.map(log => [log.shards, log.segments, log.segmentCounts])]);
  if (segments !== drawn) drawSegments(at('segments'), logs, pipeline.selected !== null);
  drawn = segments;
  at('no-searches').hidden = pipeline.searches.length > 0;
  for (const search of pipeline.searches.filter(search => !at(`search-${search.key}`))) {
    const log = logs.find(other => other.shards.some(shard => shard.shard === search.shard));
    const collection = log?.shards.find(shard => shard.shard === search.shard).collection ?? search.shard;
    at('searches').prepend(element('details', { id: `search-${search.key}` },
      element('summary', {}, `${collection}: ${plural(search.results, 'result')} in ${duration(took(search))}. `, element('small', {}, waitedFor(search))),
      wayOfSearch(search, pipeline.stations)));
  }
  const known = new Set(pipeline.searches.map(search => `search-${search.key}`));
  // An expanded search stays until it is collapsed.
  for (const old of at('searches').querySelectorAll('details:not([open])')) if (!known.has(old.id)) old.remove();
}

async function pollCluster() {
  if (!document.hidden && pace.mode !== 'paused' && pipeline.status !== 'gone') {
    const cluster = await request('cluster.json').then(response => response.json()).catch(() => null);
    drawFaults(at('faults'), cluster);
    drawRecall(at('recall'), cluster);
  }
  setTimeout(pollCluster, CLUSTER_POLL_MS);
}

function place(log, host) {
  const known = tapes.get(log.name);
  if (known?.host.parentElement === host) return;
  if (known) {
    host.append(known.host);
    return;
  }
  const section = element('section', { className: 'log', 'aria-label': `Log ${log.name}` });
  host.append(section);
  tapes.set(log.name, { host: section, ...mountTape(section, { pipeline, pace, channel: log.name }) });
}

at('idle').addEventListener('toggle', draw);
