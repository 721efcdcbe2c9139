// The nodes of the cluster page, grouped by role, each with the work that it holds.

import { bytes, duration, element, plural } from './text.js';

const ROLES = {
  proxy: 'Proxies', coordinator: 'Coordinators', streamingnode: 'Streaming nodes', querynode: 'Query nodes', datanode: 'Data nodes',
  logstore: 'Log stores', other: 'Storage',
};
const TONES = {
  good: ['leader', 'up', 'open', 'ready'],
  bad: ['exited', 'paused', 'unreachable', 'down', 'full', 'unowned', 'excluded', 'unready'],
  quiet: ['standby', 'unknown'],
};
const WORK_SHOWN = 8;
const cards = new Map();

const toneOf = state => Object.keys(TONES).find(tone => TONES[tone].includes(state)) ?? 'busy';

export const stateLabel = state => element('span', { className: `state ${toneOf(state)}` }, state);

export const lagText = lag => !lag ? '–' : lag.bytes === 0 ? '0' : `${duration(Math.max(1, lag.seconds * 1000))}, ${bytes(lag.bytes)}`;

export const nameOf = (cluster, node) => !node ? '–'
  : cluster.nodes.find(other => other.address === node.address)?.name ?? `${node.role} ${node.id ?? node.address}`;

// "cannot reach querynode 127.0.0.1:19536" becomes "cannot reach querynode-1".
export const withNames = (cluster, text) =>
  text.replace(/\w+ [\d.]+:\d+/g, match => cluster.nodes.find(node => `${node.role} ${node.address}` === match)?.name ?? match);

// "by-dev-rootcoord-dml_0" becomes "dml_0".
export const channelLabel = name => name.slice(name.lastIndexOf('-') + 1);

export function shardLabel(cluster, name) {
  const collection = cluster.shards.find(shard => shard.name === name)?.collection;
  return collection ? `${collection}/${name.slice(name.lastIndexOf('v') + 1)}` : channelLabel(name);
}

export function idleChannels(cluster) {
  const loaded = new Set(cluster.shards.map(shard => shard.name.slice(0, shard.name.lastIndexOf('_'))));
  return cluster.channels.filter(channel => !loaded.has(channel.name) && !channel.flush_lag?.bytes);
}

export function drawNodes(host, cluster, control) {
  if (!host.firstChild) host.append(...Object.values(ROLES).map(title => element('div', {}, element('h3', {}, title))));
  const keys = cluster.nodes.map(node => node.name ?? `${node.role} ${node.id ?? node.address}`);
  for (const [key, card] of cards) {
    if (keys.includes(key)) continue;
    card.root.remove();
    cards.delete(key);
  }
  cluster.nodes.forEach((node, i) => {
    // Cards are updated in place, so that a redraw neither swallows a click nor moves the focus.
    if (!cards.has(keys[i])) {
      cards.set(keys[i], createCard(node, cluster.has_controls && node.name ? control : null));
      [...host.children].at(Object.keys(ROLES).indexOf(node.role)).append(cards.get(keys[i]).root);
    }
    updateCard(cards.get(keys[i]), node, cluster);
  });
  for (const group of host.children) group.hidden = group.children.length === 1;
}

function createCard(node, control) {
  const title = node.name ?? `${node.role} ${node.id ?? ''}`;
  const card = { state: element('span', { className: 'state' }), address: element('small'), problem: element('p'), work: element('ul') };
  card.buttons = control ? [element('button', { value: 'kill' }), element('button')] : [];
  card.buttons.forEach(button => button.addEventListener('click', () => control(node.name, button.value)));
  card.root = element('article', {}, element('h4', {}, title), card.state, card.address,
    element('div', { className: 'controls' }, ...card.buttons), card.problem, card.work);
  return card;
}

function updateCard(card, node, cluster) {
  card.root.className = `node ${toneOf(node.state)}`;
  card.root.title = [node.id && `node ${node.id}`, node.process_id && `process ${node.process_id}`,
    node.restarts && plural(node.restarts, 'restart')].filter(Boolean).join(', ');
  card.state.textContent = node.state;
  card.problem.textContent = withNames(cluster, node.problem ?? '');
  card.address.textContent = [node.address || cluster.leader, node.version && `v${node.version}`].filter(Boolean).join(' · ');
  card.buttons.forEach((button, i) => {
    const verb = i === 0 ? 'kill' : node.state === 'paused' ? 'resume' : 'pause';
    const label = verb[0].toUpperCase() + verb.slice(1);
    if (button.textContent !== label) Object.assign(button, { textContent: label, value: verb, ariaLabel: `${label} ${node.name}` });
    button.disabled = !node.process_id;
  });
  const work = workOf(node, cluster);
  const chips = work.slice(0, WORK_SHOWN);
  if (work.length > WORK_SHOWN) chips.push([`${work.length - WORK_SHOWN} more`, 'unknown']);
  if (node.lag?.bytes) chips.push([`lag ${lagText(node.lag)}`, 'unknown']);
  card.work.replaceChildren(...chips.map(([text, state]) => element('li', { className: state ? toneOf(state) : '' }, text)));
}

// Pairs of text and state. Work without a state takes the color of its node.
function workOf(node, cluster) {
  const isHere = holder => node.id !== undefined && holder?.id === node.id;
  const chip = (text, state, normal) => state === normal || state === 'unknown' ? [text] : [`${text} · ${state}`, state];
  const idle = idleChannels(cluster);
  const active = cluster.channels.filter(channel => !idle.includes(channel));
  const idleHere = idle.filter(channel => isHere(channel.owner) || isHere(channel.data_node)).length;
  return [
    ...active.filter(channel => isHere(channel.owner))
      .map(channel => chip(`${channelLabel(channel.name)} · term ${channel.term}`, channel.state, 'open')),
    ...active.filter(channel => isHere(channel.data_node)).map(channel => [channelLabel(channel.name)]),
    ...cluster.shards.filter(shard => isHere(shard.node)).map(shard => chip(shardLabel(cluster, shard.name), shard.state, 'ready')),
    ...(idleHere ? [[`${idleHere} idle`, 'unknown']] : []),
  ];
}
