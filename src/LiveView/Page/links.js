// The links of the cluster page: those that the nodes report as broken and, under `cluster up`, the cuts and their controls.

import { nameOf } from './nodes.js';
import { element } from './text.js';

const STORES = ['etcd', 'minio'];
let drawnCuts = '';

export function drawLinks(host, cluster, control) {
  const [form, cuts, broken] = host.querySelectorAll('form, ul');
  host.hidden = !cluster.has_controls && !cluster.broken_links;
  if (cluster.has_controls && form.hidden) createForm(form, cluster.nodes.filter(node => node.name), control);

  const callers = new Map();
  for (const { from, to } of cluster.broken_links ?? []) {
    const peer = to.address ? nameOf(cluster, to) : `the ${to.role}`;
    callers.set(peer, [...callers.get(peer) ?? [], nameOf(cluster, from)]);
  }
  broken.replaceChildren(...[...callers].map(([peer, names]) =>
    element('li', {}, element('span', {}, element('b', {}, 'Detected: '), `${names.sort().join(', ')} cannot reach ${peer}`))));

  // Redrawn only after a change, so that a redraw does not swallow a click.
  if (JSON.stringify(cluster.cuts) === drawnCuts) return;
  drawnCuts = JSON.stringify(cluster.cuts);
  cuts.replaceChildren(...(cluster.cuts ?? []).map(({ node, peer, is_refused }) => element('li', { className: 'controls' },
    element('span', {}, element('b', {}, 'Cut: '), `${node} to ${peer} (${is_refused ? 'refused' : 'silent'})`),
    element('button', { ariaLabel: `Repair ${node} to ${peer}`, onclick: () => control(node, 'repair', peer) }, 'Repair'))));
}

function createForm(form, nodes, control) {
  const { caller, peer, verb } = form.elements;
  const names = ['all', ...new Set(nodes.flatMap(node => [node.role, node.name]))];
  const option = name => element('option', { value: name },
    nodes.some(node => node.name === name) ? name : `every ${name === 'all' ? 'node' : name}`);
  caller.append(...names.filter(name => !STORES.includes(name)).map(option));
  peer.append(...names.map(option));
  peer.value = 'streamingnode-1';
  form.hidden = false;
  form.addEventListener('submit', event => {
    event.preventDefault();
    control(caller.value, verb.value, peer.value);
  });
}
