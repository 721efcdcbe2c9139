// Draws the steps of a run (Replay.cs, Drawing.cs). Saved replays and the playground both use it.
//
//   Renderer.create(div).draw(steps, index, { nodes, verdict });
//   Renderer.createList(ol, index => ...).draw(steps, index, { verdict });
//
// A click on layer 0 of a graph raises a "pick" event with its coordinates. A graph's optional "corners" are always in view.
// Steps may be added between calls. Their text may come from a learner's code, so it is only ever put into text nodes.
globalThis.Renderer = (() => {
  const unique = values => [...new Set(values)];
  const flat = values => [values].flat(Infinity).filter(Boolean);
  const most = (values, count) => values.reduce((max, value) => Math.max(max, count(value)), 0);
  const same = (a, b) => JSON.stringify(a) === JSON.stringify(b);
  const logOf = cell => cell.log ?? 'log';

  function element(tag, classes, children = [], style = {}) {
    const made = document.createElement(tag);
    made.className = flat(classes).join(' ');
    made.append(...flat(children));
    for (const [name, value] of Object.entries(style)) made.style.setProperty(name, value);
    return made;
  }

  function shape(tag, classes, attributes = {}, children = []) {
    const made = document.createElementNS('http://www.w3.org/2000/svg', tag);
    for (const [name, value] of Object.entries({ class: flat(classes).join(' '), ...attributes })) made.setAttribute(name, value);
    made.append(...flat(children));
    return made;
  }

  const icons = {
    client: 'M8 2a3 3 0 1 0 0 6a3 3 0 1 0 0-6M2.5 14.5c0-6 11-6 11 0',
    process: 'M2 2.5h12v4.5H2zM2 9h12v4.5H2zM4.5 4.75h.5M4.5 11.25h.5',
    storage: 'M2.5 4c0-3 11-3 11 0s-11 3-11 0v8c0 3 11 3 11 0V4M2.5 8c0 3 11 3 11 0',
    paused: 'M4 3h2v10H4zM10 3h2v10h-2z',
    down: 'M3 3l10 10M13 3L3 13',
    lock: 'M3.5 7.5h9v6.5h-9zM5.5 7.5V5a2.5 2.5 0 0 1 5 0v2.5',
  };
  const icon = name => shape('svg', 'icon', { viewBox: '0 0 16 16', 'aria-hidden': true }, shape('path', '', { d: icons[name] }));
  const isStorage = node => /^(disk|page cache|bucket|metadata|catalog|store|storage|log)\b/.test(node);
  const healthOf = state => (state?.isPaused && 'paused') || (state?.isDown && 'down');
  const iconOf = (node, state) => icon(healthOf(state) || (node === 'client' ? 'client' : isStorage(node) ? 'storage' : 'process'));

  /** Green, amber and red describe data, so nodes get other hues. Names that differ in their last letter get different ones. */
  function colorOf(node) {
    if (isStorage(node) || /^(client|fault|checker)$/.test(node)) return 'var(--slate)';
    const hue = /^data/.test(node) ? 300 : node === 'query node' ? 205 : [340, 205, 260][node.charCodeAt(node.length - 1) % 3];
    return `light-dark(oklch(.5 .14 ${hue}), oklch(.78 .11 ${hue}))`;
  }

  const who = node => element('span', 'who', node, { '--of': colorOf(node) });
  const small = text => text && element('small', '', text);
  const faultTag = step => step.isFault && step.node !== 'fault' && element('span', 'tag', 'fault');
  const stateOf = (node, step) => step.states.find(state => state.node === node);
  const region = (classes, ariaLabel, children, style) => Object.assign(element('section', classes, children, style), { ariaLabel });

  /** Explains only the symbols that are on screen. */
  const legend = (meanings, used, symbol) => element('ul', 'legend', Object.entries(meanings)
    .map(([name, meaning]) => used.includes(name) && element('li', '', [symbol(name), meaning])));

  /** Scrolls one container only. scrollIntoView would also move the page. */
  function reveal(container, target) {
    const [outer, inner] = [container, target].map(box => box.getBoundingClientRect());
    const distance = (low, high, gap) => Math.max(0, inner[high] + gap - outer[high]) || Math.min(0, inner[low] - gap - outer[low]);
    container.scrollBy(distance('left', 'right', 20), distance('top', 'bottom', 60));
  }

  // Nodes and messages

  const nodesOf = step => [...step.states.map(state => state.node), ...step.inFlight.flatMap(({ from, to }) => [from, to])];
  const familyOf = node => node.split(/[ -]/)[0];
  const rowsMax = 4;

  /** Messages on the same route share one arrow. */
  const arrowsOf = step => [...Map.groupBy(step.inFlight, message => [message.from, message.to, message.delivery].join()).values()]
    .map(group => ({ ...group[0], text: group[0].text + (group.length > 1 ? ` and ${group.length - 1} more` : '') }));

  function drawNode(node, step, steps, seen) {
    const state = stateOf(node, step);
    const isAbsent = !state && step.node !== node && !isStorage(node) && steps.some(other => stateOf(node, other));
    const absence = seen.has(node) ? 'gone' : 'not started';
    return element('li', [step.node === node && 'acting', healthOf(state), isAbsent && 'absent'],
      [element('b', '', [iconOf(node, state), node]), small(isAbsent ? absence : state?.status)], { '--of': colorOf(node) });
  }

  /** Each node has two grid columns, so an arrow runs from the middle of one node to the middle of another. */
  function drawMessage({ from, to, text, delivery, when }, columns) {
    const [start, end] = [from, to].map(node => 2 * columns.findIndex(column => column.includes(node)) + 2);
    const mark = { lost: 'down', stalled: 'paused' }[delivery];
    const label = element('span', '', [small(when), mark ? `${delivery}: ${text}` : text]);
    const arrow = element('div', ['arrow', delivery, start > end && 'left'],
      [label, element('div', 'track', element('i', '', mark && icon(mark)))],
      { 'grid-column': start === end ? `${start - 1} / ${end + 1}` : `${start} / ${end}` });
    return element('li', '', [who(from), arrow, who(to)], { '--of': colorOf(from) });
  }

  /** Every node has a fixed column, so the picture does not move. "server B" reuses that of "server A" if they never appear together. */
  function columnsOf(nodes, present) {
    const columns = [];
    for (const node of nodes) {
      const isFree = other => !isStorage(node) && familyOf(other) === familyOf(node)
        && present.findLastIndex(names => names.includes(other)) < present.findIndex(names => names.includes(node));
      const column = columns.find(others => others.every(isFree));
      if (column) column.push(node);
      else columns.push([node]);
    }

    return columns;
  }

  /** The last messages that arrived. A sender that has been replaced is named, because its column now shows its successor. */
  const recapOf = (steps, index, shown) => steps.slice(0, index)
    .flatMap((step, i) => step.inFlight.filter(message => message.delivery === 'arrived')
      .map(message => ({ ...message, when: `step ${i + 1}${shown.includes(message.from) ? '' : `, ${message.from}`}: ` })))
    .slice(-rowsMax);

  function drawNetwork(steps, index, nodes, isVerdict) {
    const [step, present] = [steps[index], steps.map(nodesOf)];
    const [columns, seen] = [columnsOf(nodes, present), new Set(present.slice(0, index + 1).flat())];
    const shown = columns.map(column => column.findLast(node => seen.has(node)) ?? column[0]);

    // A rule usually breaks when nothing is in flight any more.
    const recap = isVerdict && !step.inFlight.length ? recapOf(steps, index, shown) : [];
    return region(['network', columns.length > 7 && 'crowded'], 'Nodes and messages', [
      element('ul', 'nodes', shown.map(node => drawNode(node, step, steps, seen))),
      element('ul', 'messages', [...recap, ...arrowsOf(step)].map(message => drawMessage(message, columns))),
    ], { '--nodes': columns.length, '--rows': isVerdict ? 0 : Math.min(rowsMax, most(steps, other => arrowsOf(other).length)) });
  }

  // The log

  const cellMeanings = {
    durable: 'durable', pending: 'not durable', lost: 'lost', truncated: 'truncated', delete: 'delete', tick: 'tick', other: 'other',
    ack: 'acknowledged to the client',
  };

  function drawCell(cell, column, before) {
    const isChanged = !same(before?.log.find(old => old.id === cell.id), cell);
    const slot = element('div', ['slot', isChanged && 'changed'], [
      element('div', ['cell', cell.kind, cell.state, cell.text.length > 2 && 'long'], cell.text),
      cell.isAcknowledged && element('span', 'ack'),
      small(cell.id.replace(`${cell.log} `, '')),
    ], { 'grid-area': `1 / ${column}` });
    slot.title = `${cell.id}: ${cell.text} (${cellMeanings[cell.state]}${cell.isAcknowledged ? ', acknowledged' : ''})`;
    return slot;
  }

  /** A line under the cells that the node has, which ends in a marker at its position. */
  function drawLane(node, row, cells, columns, step) {
    const state = stateOf(node, step);
    const end = cells.findLastIndex(cell => state?.has?.includes(cell.id) ?? cell.id === state?.at);
    const has = (cell, index) => state.has?.includes(cell.id) ?? (cell.state !== 'lost' || index === end);
    const faded = (!state || state.isDown) && 'faded';
    const place = (after, last) => ({ 'grid-area': `${row} / ${after + 1} / auto / ${last + 1}`, '--of': colorOf(node) });
    const line = cells.slice(0, end + 1).map((cell, index) =>
      has(cell, index) && element('div', ['lane', index === end && 'at', faded], [], place(columns[index - 1] ?? 1, columns[index])));
    return [element('div', ['name', faded], node, place(0, 1)), line];
  }

  /** The grid column of each cell. If all cells are named after timestamps, the logs share one time axis. */
  function cellColumns(cells, step) {
    const timeOf = cell => Number(/\bt(\d+)$/.exec(cell.id)?.[1]);
    const times = unique(step.log.map(timeOf)).sort((a, b) => a - b);
    return cells.map((cell, index) => 2 + (times.includes(NaN) ? index : times.indexOf(timeOf(cell))));
  }

  function drawLog(step, before, steps, nodes) {
    const all = steps.flatMap(other => other.log);
    const cellsOf = (of, log) => of.log.filter(cell => logOf(cell) === log);
    const logs = unique(all.map(logOf)).sort();
    const lanes = nodes.filter(node => steps.some(other => stateOf(node, other)?.at));
    const tapes = element('div', 'tapes', logs.map(log => {
      const cells = cellsOf(step, log), columns = cellColumns(cells, step);
      return element('div', 'tape', [
        element('div', 'name', log, { 'grid-area': '1 / 1' }),
        !cells.length && element('p', 'empty', 'empty', { 'grid-area': '1 / 2' }),
        cells.map((cell, index) => drawCell(cell, columns[index], before)),
        lanes.map((node, index) => drawLane(node, index + 2, cells, columns, step)),
      ]);
    }), { '--cells': most(logs, log => most([step, steps.at(-1)], of => Math.max(2, ...cellColumns(cellsOf(of, log), of)))) - 1 });
    const used = step.log.flatMap(cell => [cell.kind, cell.state, cell.isAcknowledged && 'ack']);
    return all.length && region(['log', all.some(cell => cell.text.length > 14) && 'tall'], 'Log',
      [tapes, legend(cellMeanings, used, name => element('span', [name !== 'ack' && 'cell', name]))]);
  }

  // Panels

  const blockMeanings = {
    durable: 'durable', cached: 'in the page cache only', memory: 'in memory', pending: 'waiting', torn: 'torn or damaged',
    missing: 'missing', deleted: 'deleted', unused: 'stored, but not in use', fence: 'fence',
  };

  function drawStrip(strip, isNew) {
    const blocks = strip.blocks.map(block => Object.assign(
      element('li', ['block', block.state, isNew(block) && 'changed'], [element('span', '', block.text), small(block.detail)]),
      { title: blockMeanings[block.state] }));
    return element('div', ['strip', strip.kind], [
      element('p', '', [element('b', '', [strip.kind === 'sealed' && icon('lock'), strip.name]), small(strip.status)]),
      element('ul', '', blocks.length ? blocks : element('li', 'empty', 'empty')),
    ]);
  }

  const drawMeter = ({ text, unit, value, max }) => element('div', 'meter',
    [element('p', '', [element('b', '', text), ' ', small(unit)]), element('div', '', [], { '--share': Math.min(1, value / max) })]);

  function drawPanel(panel, step, before, steps) {
    const namesake = of => of?.panels?.find(other => other.title === panel.title);
    const [state, old] = [stateOf(panel.title, step), namesake(before)];
    const strips = panel.strips.map(strip => drawStrip(strip, block =>
      before && !old?.strips.some(other => other.name === strip.name && other.blocks.some(was => same(was, block)))));
    const graphs = flat(steps.map(other => namesake(other)?.graph));
    const isCompact = step.panels.length > 2 && !panel.graph?.search;
    const status = panel.status ?? (healthOf(state) && state.status);
    return region(['panel', healthOf(state), panel.graph && 'wide', isCompact && 'compact'], panel.title, [
      element('h2', '', [element('b', '', [iconOf(panel.title, state), panel.title]), small(status)]),
      panel.meters?.map(drawMeter),
      element('div', 'strips', strips.length || panel.graph ? strips : element('p', 'empty', 'empty')),
      panel.graph && drawGraph(panel.graph, old?.graph, graphs),
    ], { '--of': colorOf(panel.title) });
  }

  function drawPanels(step, before, steps) {
    const used = step.panels.flatMap(panel => panel.strips).flatMap(strip => strip.blocks).map(block => block.state);
    return element('div', 'panels', [
      step.panels.map(panel => drawPanel(panel, step, before, steps)),
      steps.some(other => other.panels?.some(panel => panel.strips.length))
        && legend(blockMeanings, used, name => element('span', ['block', name])),
    ]);
  }

  // Graphs

  const pointMeanings = {
    indexed: 'in the graph', tail: 'not indexed', tombstone: 'deleted', entry: 'entry point', query: 'query',
    visited: 'distance computed', route: 'route', result: 'returned', missed: 'nearer, but missed',
  };
  const mapSize = 400, mapMargin = 18, labeledPointsMax = 20;

  function symbol(kind, [x, y], r) {
    const cross = (dx, dy) => `M${x - dx} ${y - dy}L${x + dx} ${y + dy}M${x - dy} ${y + dx}L${x + dy} ${y - dx}`;
    const square = side => ({ x: x - side / 2, y: y - side / 2, width: side, height: side });
    switch (kind) {
      case 'tombstone': return shape('path', kind, { d: cross(r, r) });
      case 'query': return shape('path', kind, { d: cross(r + 5, 0) });
      case 'route': return shape('path', kind, { d: `M${x - 2 * r} ${y}h${4 * r}` });
      case 'tail': return shape('rect', kind, square(2 * r));
      case 'entry': return shape('rect', kind, { ...square(2 * r + 6), transform: `rotate(45 ${x} ${y})` });
      default: return shape('circle', kind, { cx: x, cy: y, r: kind === 'indexed' ? r : r + 3 });
    }
  }

  /** One scale for both axes and for all steps, so distances look true and points stay in place. */
  function projection(graphs) {
    const all = flat(graphs.map(graph => [graph.points, graph.search, graph.corners]));
    const [[left, right], [low, high]] = ['x', 'y'].map(axis =>
      all.reduce(([min, max], point) => [Math.min(min, point[axis]), Math.max(max, point[axis])], [Infinity, -Infinity]));
    const scale = (mapSize - 2 * mapMargin) / (Math.max(right - left, high - low) || 1);
    return ({ x, y }) => [mapSize / 2 + (x - (left + right) / 2) * scale, mapSize / 2 - (y - (low + high) / 2) * scale];
  }

  /** A label goes above or below its point. It is left out if it would cover another of these labels or points. */
  function drawLabels(ids, points, at) {
    const taken = ids.map(id => ({ x: at[id][0], y: at[id][1], half: 6 }));
    return ids.map(id => {
      const half = 4 * points[id].label.length;
      const x = Math.max(half, Math.min(mapSize - half, at[id][0]));
      const y = [at[id][1] - 15, at[id][1] + 15].find(row => row > 6 && row < mapSize - 6
        && taken.every(other => Math.abs(other.y - row) > 13 || Math.abs(other.x - x) > half + other.half));
      if (y) taken.push({ x, y, half });
      return y && shape('text', '', { x, y: y + 4 }, points[id].label);
    });
  }

  /** The hops that led to the nearest point found so far. There are none if the layer's search started at that point. */
  function routeOf(visits, points, query) {
    const distance = id => Math.hypot(points[id].x - query.x, points[id].y - query.y);
    const route = [];
    let [target] = visits.flatMap(({ from, point }) => points[from] ? [from, point] : []).sort((a, b) => distance(a) - distance(b));
    for (const { from, point } of visits.toReversed()) {
      if (point !== target || from === undefined) continue;
      route.push([from, point]);
      target = from;
    }

    return route;
  }

  /** Returns the figure, and a function that shows the first visits of the search on it. Links to absent points are skipped. */
  function drawLayer({ points, entry, search }, old, layer, top, project) {
    const at = points.map(project);
    const members = [...points.keys()].filter(id => layer === 0 || points[id].links.length > layer);
    const r = Math.max(1.8, Math.min(5, 42 / Math.sqrt(members.length))) * (layer ? 1.5 : 1);
    const mark = (kind, id) => at[id] && symbol(kind, at[id], r);
    const lines = (classes, pairs) =>
      shape('path', classes, { d: pairs.map(([a, b]) => at[a] && at[b] && `M${at[a]}L${at[b]}`).join('') });
    const links = members.flatMap(id => (points[id].links[layer] ?? []).map(other => [id, other]));
    const added = links.filter(([a, b]) => old && !old.points[a]?.links[layer]?.includes(b));
    const kindOf = point => point.isDeleted ? 'tombstone' : point.links.length ? 'indexed' : 'tail';
    const isSparse = layer === 0 && members.length <= labeledPointsMax;
    const [below, above] = [shape('g'), shape('g')];
    const count = members.filter(id => points[id].links.length).length;
    const highest = layer === top ? most(points, point => point.links.length - 1) : layer;
    const caption = `layer${highest > layer ? `s ${layer}–` : ' '}${highest}: ${count} ${count === 1 ? 'row' : 'rows'}`;
    const figure = element('figure', '', [element('figcaption', '', caption),
      shape('svg', '', { viewBox: `0 0 ${mapSize} ${mapSize}`, role: 'img', 'aria-label': caption }, [
        lines('links', links), !search && lines('links added', added), below, members.map(id => mark(kindOf(points[id]), id)),
        members.includes(entry) && mark('entry', entry), isSparse && drawLabels(members, points, at),
        above, search && symbol('query', project(search), layer ? 14 : 4),
      ])]);

    function show(shown) {
      const visits = search.visits.slice(0, shown).filter(visit => Math.min(visit.layer, top) === layer && at[visit.point]);
      const isDone = shown === search.visits.length;
      below.replaceChildren(...flat([
        visits.map(visit => mark('visited', visit.point)), lines('hops', visits.map(visit => [visit.from, visit.point])),
        lines('route', routeOf(visits, points, search)),
      ]));
      const { results, missed = [] } = search;
      const outcome = () => layer === 0 && [
        results.map(id => mark('result', id)), missed.map(id => mark('missed', id)),
        !isSparse && drawLabels([...missed, ...results].filter(id => at[id]), points, at),
      ];
      const latest = search.visits[shown - 1];
      above.replaceChildren(...flat(isDone ? outcome() : visits.includes(latest) && mark('current', latest.point)));
    }

    return { figure, show };
  }

  /** Controls that walk through a search, one distance computation at a time. */
  function drawWalk(search, layers, isNew) {
    const total = search.visits.length;
    const slider = Object.assign(element('input'), { type: 'range', max: total, ariaLabel: 'Distance computations' });
    const [button, counter] = [element('button', '', 'Replay the search'), element('small')];
    let timer;
    function show(shown, isPlaying) {
      clearTimeout(timer);
      slider.value = shown;
      counter.textContent = `${shown} of ${total} distances`;
      layers.forEach(layer => layer.show(shown));
      const next = () => slider.isConnected && show(Math.min(total, shown + Math.ceil(total / 60)), true);
      if (isPlaying && shown < total) timer = setTimeout(next, Math.min(200, Math.max(40, 2400 / total)));
      slider.classList.toggle('walking', isPlaying && shown < total);
    }

    slider.oninput = () => show(slider.valueAsNumber, false);
    button.onclick = () => show(0, true);
    show(isNew && !matchMedia('(prefers-reduced-motion: reduce)').matches ? 0 : total, true);
    return element('div', 'walk', [button, slider, counter]);
  }

  function drawGraph(graph, old, graphs) {
    const project = projection(graphs);

    // The layers that hold only one point share a figure.
    const [tallest = 0, second = 0] = graph.points.map(point => point.links.length).sort((a, b) => b - a);
    const top = Math.max(0, Math.min(tallest - 1, second));
    const layers = Array.from({ length: top + 1 }, (_, layer) => drawLayer(graph, old, layer, top, project));
    const [base, ...upper] = layers.map(layer => layer.figure);
    const used = [
      ...Object.keys(pointMeanings).filter(kind => base.querySelector(`.${kind}`)),
      ...(graph.search ? ['visited', 'result'] : []), graph.search?.missed?.length && 'missed',
      graph.search?.visits.some(visit => 'from' in visit) && 'route',
    ];
    base.lastChild.onclick = ({ currentTarget: plane, clientX, clientY }) => {
      const { x, y } = new DOMPoint(clientX, clientY).matrixTransform(plane.getScreenCTM().inverse());
      const [[x0, y0], [x1, y1]] = [project({ x: 0, y: 0 }), project({ x: 1, y: 1 })];
      plane.dispatchEvent(new CustomEvent('pick', { bubbles: true, detail: [(x - x0) / (x1 - x0), (y - y0) / (y1 - y0)] }));
    };
    return element('div', 'graph', [
      element('div', 'layers', [upper.length && element('div', 'upper', upper.reverse()), base]),
      graph.search && drawWalk(graph.search, layers, !same(graph.search, old?.search)),
      legend(pointMeanings, used, kind => shape('svg', '', { viewBox: '-10 -10 20 20' }, symbol(kind, [0, 0], 4))),
    ]);
  }

  // Views

  const drawVerdict = ({ rule, ruleText, explanation }) => element('div', 'verdict', [
    element('b', '', `Rule ${/\d/.test(rule) ? rule : `“${rule}”`} is broken`),
    element('p', '', explanation), small(`What should have held: ${ruleText}.`),
  ]);

  const drawNotes = ({ output, note }) => (output || note) && element('div', 'notes', [
    output && region('output', 'Output', output),
    note && region('note', 'Note', note.split('\n\n').map(text => element(/^ /m.test(text) ? 'pre' : 'p', '', text))),
  ]);

  function create(root) {
    const [caption, scene] = [Object.assign(element('div', 'caption'), { ariaLive: 'polite' }), element('div', 'scene')];
    root.classList.add('drawing');
    root.replaceChildren(caption, scene);

    function draw(steps, index, { nodes: declared, verdict } = {}) {
      const [step, before] = [steps[index], steps[index - 1]];
      if (!step) {
        caption.replaceChildren(verdict ? drawVerdict(verdict) : element('p', 'now', 'No steps yet.'));
        scene.replaceChildren();
        return;
      }

      const nodes = [...Map.groupBy(unique(flat([declared, steps.map(nodesOf)])), familyOf).values()]
        .flatMap(family => family.sort(new Intl.Collator('en', { numeric: true }).compare))
        .sort((a, b) => isStorage(a) - isStorage(b) || (b === 'client') - (a === 'client'));
      caption.replaceChildren(...flat([
        element('p', ['now', step.isFault && 'fault'], [who(step.node), ' ', step.text, faultTag(step)], { '--of': colorOf(step.node) }),
        index >= verdict?.step && drawVerdict(verdict),
      ]));
      scene.replaceChildren(...flat([
        steps.some(other => nodesOf(other).length > 1) && drawNetwork(steps, index, nodes, index === verdict?.step),
        step.panels?.length && drawPanels(step, before, steps),
        drawLog(step, before, steps, nodes), drawNotes(step),
      ]));
      const latest = [...scene.querySelectorAll('.slot'), ...scene.querySelectorAll('.slot.changed')].at(-1);
      if (latest) reveal(scene.querySelector('.tapes'), latest);
    }

    return { draw };
  }

  /** The list is one tab stop. The up and down keys move within it. */
  function createList(root, select) {
    root.classList.add('step-list');

    function draw(steps, current, { verdict } = {}) {
      const [hadFocus, scroll] = [root.contains(document.activeElement), root.scrollTop];
      root.replaceChildren(...steps.map((step, index) => {
        const isBroken = index === verdict?.step && index <= current;
        const text = element('span', '', [
          who(step.node), ' ', step.text, faultTag(step), isBroken && element('span', 'tag rule', verdict.rule),
          small(step.output?.split('\n')[0]),
        ]);
        return element('li', [step.isFault && 'fault', isBroken && 'broken', index > current && 'later'], Object.assign(
          element('button', '', [small(`${index + 1}`), text]),
          { onclick: () => select(index), tabIndex: index === current ? 0 : -1, ariaCurrent: index === current ? 'step' : null }));
      }));
      root.scrollTop = scroll;
      root.onkeydown = event => {
        const next = { ArrowUp: current - 1, ArrowDown: current + 1 }[event.key];
        if (!steps[next]) return;
        event.preventDefault();
        select(next);
      };
      const row = root.querySelector('[aria-current]');
      if (row) reveal(root, row);
      if (hadFocus) row?.focus({ preventScroll: true });
    }

    return { draw };
  }

  return { create, createList, element };
})();
