// The recall that the query nodes have measured, from a cluster snapshot. Both pages show it.

import { element, plural } from './text.js';

export function drawRecall(section, cluster) {
  section.hidden = !cluster?.recall;
  section.querySelector('ul').replaceChildren(...(cluster?.recall ?? []).map(field =>
    element('li', { className: field.is_low ? 'low' : '' },
      element('b', {}, field.recall.toFixed(3)),
      field.collection ? `${field.collection}.${field.field}` : `collection ${field.collection_id}, field ${field.field_id}`,
      element('small', {}, plural(field.samples, 'query', 'queries'), ' compared with an exact scan'),
      field.is_low ? element('small', {}, 'Low: run ', element('code', {}, 'minimilvus doctor'), ' for advice') : null)));
}
