// The event list of the cluster page, newest first. Events that follow an injected fault show the time since that fault.

import { channelLabel, idleChannels, nameOf, shardLabel, withNames } from './nodes.js';
import { clock, duration, element, plural } from './text.js';

const FAULTS = ['killed', 'paused', 'resumed', 'cut', 'repaired'];
const EFFECT_MS = 60_000;
const FOLD_MS = 5000;
const SHOWN = 60;
let drawn = '';

export function drawEvents(host, cluster) {
  const events = foldIdle(cluster);
  const key = JSON.stringify(events);
  if (key === drawn) return;
  drawn = key;
  let faultAt = -Infinity;
  const items = events.map(event => {
    const time = Date.parse(event.time);
    const isFault = FAULTS.includes(event.kind);
    if (isFault) faultAt = time;
    const [tone, text] = describe(event, cluster);
    const since = !isFault && time - faultAt < EFFECT_MS ? element('b', { title: 'Time since the last fault' }, ` +${elapsed(time - faultAt)}`) : null;
    return element('li', { className: isFault ? `${tone} fault` : tone }, text,
      element('small', {}, clock(time), since, event.reason ? ` · ${event.reason}` : null));
  });
  host.replaceChildren(...items.slice(-SHOWN).reverse());
}

// Idle channels that move together become one event, which counts them in `idle`.
function foldIdle(cluster) {
  const idle = new Set(idleChannels(cluster).map(channel => channel.name));
  const groups = new Map();
  return cluster.events.flatMap(event => {
    if (FAULTS.includes(event.kind)) groups.clear();
    if (!idle.has(event.subject)) return [event];
    const key = JSON.stringify([event.kind, event.from, event.node, event.reason]);
    const group = groups.get(key);
    if (group && Date.parse(event.time) - Date.parse(group.time) < FOLD_MS) {
      group.idle++;
      return [];
    }
    groups.set(key, { ...event, idle: 1 });
    return [groups.get(key)];
  });
}

const elapsed = milliseconds => milliseconds < 1000 ? `${milliseconds} ms` : duration(milliseconds);

function describe(event, cluster) {
  const node = nameOf(cluster, event.node);
  const move = event.from ? `${nameOf(cluster, event.from)} → ${node}` : node;
  if (event.idle) return ['quiet', `${event.kind === 'flush assigned' ? 'Flushing of ' : ''}${plural(event.idle, 'idle channel')}: ${move}`];
  switch (event.kind) {
    case 'killed': case 'paused': return ['bad', `${node} was ${event.kind}`];
    case 'resumed': return ['good', `${node} was resumed`];
    case 'cut': return ['bad', `The link from ${event.subject} was cut`];
    case 'repaired': return ['good', `The link from ${event.subject} was repaired`];
    case 'node excluded': return ['bad', `${node} was excluded: ${withNames(cluster, event.subject)}`];
    case 'node readmitted': return ['good', `${node} was readmitted`];
    case 'node joined': return ['good', `${node} joined`];
    case 'node reconnected': return ['good', `${node} reconnected`];
    case 'node leaving': return ['quiet', `${node} is leaving`];
    case 'node left': return ['quiet', `${node} left`];
    case 'node lost': return ['bad', `${node} lost its session`];
    case 'leader elected': return ['busy', `${node} became the leader`];
    case 'channel assigned': return ['busy', `Channel ${channelLabel(event.subject)}, term ${event.term}: ${move}`];
    case 'flush assigned': return ['busy', `Flushing of ${channelLabel(event.subject)}: ${move}`];
    case 'shard assigned': return ['busy', `Shard ${shardLabel(cluster, event.subject)}: ${move}`];
    case 'shard ready': return ['good', `Shard ${shardLabel(cluster, event.subject)} is ready on ${node}`];
    default: return ['quiet', `${event.kind}: ${node}`];
  }
}
