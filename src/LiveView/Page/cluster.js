// The cluster page: polls cluster.json while it is visible.

import { drawDemo } from './demo.js';
import { drawEvents } from './history.js';
import { drawLinks } from './links.js';
import { drawNodes, idleChannels, lagText, nameOf, stateLabel } from './nodes.js';
import { drawFaults } from './faults.js';
import { drawRecall } from './recall.js';
import { needsLogin, problemOf, request } from './server.js';
import { duration, element, plural } from './text.js';

const POLL_MS = 400;
const TIMEOUT_MS = 10_000;
const STATE_AFTER = { kill: 'exited', pause: 'paused', resume: 'unknown' };
const at = id => document.getElementById(id);
const columns = [...document.querySelectorAll('th')].map(header => header.textContent);
let shown;

function draw(cluster) {
  shown = cluster;
  const leader = cluster.nodes.find(node => node.address === cluster.leader)?.name ?? cluster.leader;
  showStatus(leader ? `Leader: ${leader}` : 'No leader; showing the last known assignments', leader ? 'live' : 'gone');
  document.querySelector('nav').hidden = cluster.has_controls; // The supervisor has no pipeline.
  at('problem').hidden = !cluster.error;
  at('problem').textContent = cluster.error ?? '';
  const unassigned = cluster.shards.filter(shard => !shard.node).length;
  at('unassigned').hidden = unassigned === 0;
  at('unassigned').textContent = `${plural(unassigned, 'loaded shard')} without a query node`;
  drawDemo(at('demo'), cluster);
  drawNodes(at('roles'), cluster, control);
  drawLinks(at('links'), cluster, control);
  drawEvents(at('events'), cluster);
  drawFaults(at('faults'), cluster);
  drawRecall(at('recall'), cluster);
  at('subscriptions').hidden = !cluster.subscribers;
  at('subscribers').replaceChildren(...(cluster.subscribers ?? []).map(({ collection, subscription, connected, lag_seconds }) =>
    element('li', {}, element('b', {}, subscription ?? 'subscriber'), collection ? ` of ${collection}` : '',
      `: ${connected > 0 ? 'connected' : 'not connected'}, lag ${duration(lag_seconds * 1000)}`)));
  const idle = idleChannels(cluster);
  const notOpen = idle.filter(channel => !['open', 'unknown'].includes(channel.state)).length;
  at('idle').hidden = idle.length === 0;
  at('idle').firstChild.textContent =
    `${at('idle').open ? 'Hide' : 'Show'} ${plural(idle.length, 'idle channel')}${notOpen ? ` (${notOpen} not open)` : ''}`;
  const channels = [...cluster.channels.filter(channel => !idle.includes(channel)), ...(at('idle').open ? idle : [])];
  at('channels').replaceChildren(...channels.map(channel => element('tr', {}, ...[
    channel.name, nameOf(cluster, channel.owner), String(channel.term), stateLabel(channel.state), nameOf(cluster, channel.data_node),
    lagText(channel.flush_lag), lagText(channel.query_lag) + (channel.graph_backlog ? `; ${plural(channel.graph_backlog, 'row')} unindexed` : ''),
  ].map((cell, i) => element('td', { 'data-label': columns[i] }, cell)))));
}

function showStatus(text, className) {
  if (at('status').textContent !== text) Object.assign(at('status'), { textContent: text, className });
}

async function control(node, verb, peer) {
  at('rejection').textContent = '';
  try {
    const path = ['nodes', node, verb, peer].filter(Boolean).map(encodeURIComponent).join('/');
    // Under the page's own referrer policy, some browsers would send "Origin: null".
    await request(path, { method: 'POST', referrerPolicy: 'same-origin', signal: AbortSignal.timeout(TIMEOUT_MS) });
    if (peer) return;
    // The next snapshot may take a second, because the leader waits for a paused node.
    shown.nodes.find(other => other.name === node).state = STATE_AFTER[verb];
    draw(shown);
  } catch (error) {
    at('rejection').textContent = `Could not ${peer ? 'change the link' : `${verb} ${node}`}: ${error.message}`;
  }
}

at('idle').addEventListener('toggle', () => draw(shown));

let isLoggedIn = true;
while (isLoggedIn) {
  if (!document.hidden) {
    const cluster = await request('cluster.json', { signal: AbortSignal.timeout(TIMEOUT_MS) }).then(response => response.json())
      .catch(error => {
        showStatus(problemOf(error), 'gone');
        isLoggedIn = !needsLogin(error);
      });
    document.querySelector('main').classList.toggle('offline', !cluster);
    if (cluster) draw(cluster);
  }
  await new Promise(resolve => setTimeout(resolve, POLL_MS));
}
