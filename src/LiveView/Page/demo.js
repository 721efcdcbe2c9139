// The results of the workload of `cluster up --demo`.

import { nameOf } from './nodes.js';
import { count, duration, element } from './text.js';

const STALLED_SECONDS = 0.5;

const figure = (tone, title, value, note) =>
  element('div', { className: tone }, element('h3', {}, title), element('b', {}, value), element('small', { title: note }, note));

export function drawDemo(host, cluster) {
  const { demo } = cluster;
  host.hidden = !demo;
  if (!demo) return;
  const { fault } = demo;
  const since = fault ? `since ${fault.subject ? 'the link' : nameOf(cluster, fault.node)} was ${fault.kind}` : 'kill a node or cut a link to measure it';
  const pause = (title, client) => {
    const isStalled = client.waiting_seconds >= STALLED_SECONDS;
    return figure(isStalled ? 'busy' : '', title, fault ? `${client.longest_pause_seconds.toFixed(2)} s` : '–',
      isStalled ? `waiting for ${duration(client.waiting_seconds * 1000)}${client.error ? `: ${client.error}` : ''}` : since);
  };
  host.replaceChildren(
    figure('', 'Rows acknowledged', count(demo.acknowledged), `through ${nameOf(cluster, { address: demo.writer.proxy })}`),
    figure(demo.lost ? 'bad' : demo.checked ? 'good' : '', 'Rows lost', demo.checked ? count(demo.lost) : '–',
      `of ${count(demo.checked)} checked by reading back`),
    pause('Longest write pause', demo.writer),
    pause('Longest read pause', demo.reader),
    element('p', { hidden: !demo.notice }, demo.notice));
}
