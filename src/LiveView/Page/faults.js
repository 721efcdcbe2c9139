// The faults of a cluster snapshot. Both pages show them.

import { element } from './text.js';

export function drawFaults(section, cluster) {
  section.hidden = !cluster?.faults;
  section.querySelector('ul').replaceChildren(...(cluster?.faults ?? []).map(fault =>
    element('li', { className: fault.kind },
      element('b', {}, fault.collection ?? fault.subject), `: ${fault.text}`,
      fault.error ? element('small', {}, fault.error) : null,
      element('small', {}, ...fault.advice.split('`').map((part, index) => index % 2 ? element('code', {}, part) : part)))));
}
