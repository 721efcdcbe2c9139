// The book's front page. The worker runs the database (Pipeline.cs); this file sends it the visitor's input and draws each Frame.
const $ = id => document.getElementById(id);
const width = 800, height = 600, tickMs = 150, elapsedMsMax = 500, keyStep = 20, reportMs = 9_000;
const reducedMotion = matchMedia('(prefers-reduced-motion: reduce)');
const worker = new Worker(new URL('worker.js', import.meta.url), { type: 'module' });
const query = { x: 420, y: 220 };
let scansTail = true, cutsPower = false, isPaused, isBusy = false, hasInput = false, timer, sentAt = performance.now();
let reportLeftMs = 0, lastMissed;

// The worker

/** One request at a time, so a slow device draws fewer frames instead of falling behind. */
function advance() {
  clearTimeout(timer);
  hasInput = isBusy;
  if (isBusy) return;
  const elapsed = isPaused || $('main').ariaBusy ? 0 : Math.min(elapsedMsMax, Math.round(performance.now() - sentAt));
  worker.postMessage([elapsed, query.x, query.y, scansTail, cutsPower]);
  [isBusy, cutsPower, sentAt, reportLeftMs] = [true, false, performance.now(), reportLeftMs - elapsed];
}

// A hidden tab gets no animation frames, so the database stops there.
worker.onmessage = ({ data: { json } }) => json && requestAnimationFrame(() => {
  draw(JSON.parse(json));
  [isBusy, $('controls').disabled, $('main').ariaBusy] = [false, false, null];
  if (hasInput || !isPaused) timer = setTimeout(advance, hasInput ? 0 : tickMs);
});

worker.onerror = () => {
  [$('controls').disabled, $('main').ariaBusy] = [true, null];
  say('bad', 'The database could not be run.', 'Reload the page, or continue with the course.');
};

// Drawing

const create = (tag, className) => Object.assign(document.createElement(tag), { className });
const shape = tag => document.createElementNS('http://www.w3.org/2000/svg', tag);
const animate = (node, keyframes, options) => reducedMotion.matches || $('main').ariaBusy
  || node.animate(keyframes, { easing: 'cubic-bezier(.3, 0, .2, 1)', fill: 'backwards', ...options });
const isIndexed = row => row.links.length > 0;
const list = items => new Intl.ListFormat('en').format(items.map(String));

function set(node, attributes) {
  for (const [name, value] of Object.entries(attributes)) if (node.getAttribute(name) !== `${value}`) node.setAttribute(name, value);
  return node;
}

function write(node, text) {
  if (node.textContent !== text) node.textContent = text;
}

/** Gives the parent one child per item. A child lives as long as its key, so that it can be animated. */
function join(parent, items, keyOf, enter, update) {
  const old = new Map([...parent.children].map(child => [child.dataset.key, child]));
  for (const item of items) {
    const key = `${keyOf(item)}`, child = old.get(key) ?? parent.appendChild(set(enter(item), { 'data-key': key }));
    update(child, item, !old.delete(key));
  }

  old.forEach(child => child.remove());
}

/** The links of layer 0, each pair once. */
const linksOf = ({ points }) => points.flatMap((row, i) => (row.links[0] ?? [])
  .filter(other => other < i || !points[other].links[0].includes(i)).map(other => [row, points[other]]));
const line = (a, b) => `M${a.x} ${a.y}L${b.x} ${b.y}`;

function drawLog({ log, checkpoint }) {
  join($('tape'), log, cell => cell.timestamp, () => create('span'), (node, { timestamp, row, isDelete, state }, isNew) => {
    set(node, { class: `cell ${state === 'durable' && timestamp <= checkpoint ? 'sealed' : state}${isDelete ? ' delete' : ''}` });
    write(node, isDelete ? '' : `${row}`);
    if (isNew) animate(node, { marginRight: [`${-node.offsetWidth - 3}px`, '0px'], opacity: [0, 1] }, { duration: 400 });
  });
}

/** A new row flies from its cell in the log to its place in the plane. */
function fly(node, row, isSealed) {
  const cell = [...$('tape').children].find(other => other.textContent === row.label)?.getBoundingClientRect();
  if (isSealed || !cell || cell.x < $('tape').getBoundingClientRect().x) return animate(node, { opacity: [0, 1] }, { duration: 700 });
  const from = new DOMPoint(cell.x + cell.width / 2, cell.bottom).matrixTransform($('map').getScreenCTM().inverse());
  return animate(node, { translate: [`${from.x - row.x}px ${from.y - row.y}px`, '0 0'] }, { duration: 550 });
}

function drawPlane({ segments, hits, missed }) {
  const growing = segments.at(-1) ?? { points: [] };
  const rows = segments.flatMap(segment => segment.points.filter(row => segment === growing || !row.isDeleted));
  const named = labels => labels.map(label => rows.find(row => row.label === label));
  join($('links'), linksOf(growing), pair => pair.map(row => row.label).sort(), pair => set(shape('path'), { d: line(...pair) }),
    (node, [row], isNew) => isNew && animate(node, { opacity: [0, 1] }, { duration: 500, delay: row.label % 8 * 50 }));
  join($('rows'), rows, row => row.label, row => set(shape('circle'), { cx: row.x, cy: row.y, r: 6 }), (node, row, isNew) => {
    const isSealed = !growing.points.includes(row);
    set(node, { class: row.isDeleted ? 'tombstone' : isSealed ? 'stored' : isIndexed(row) ? 'indexed' : 'tail' });
    if (isNew) fly(node, row, isSealed);
  });
  join($('rays'), named(hits), row => row.label, () => shape('path'), (node, row) => set(node, { d: line(query, row) }));
  join($('rings'), named([...hits, ...missed]), row => row.label, row => set(shape('circle'), { cx: row.x, cy: row.y, r: 14 }),
    (node, row) => set(node, { class: hits.includes(row.label) ? 'hit' : 'missed' }));
  write($('result'), hits.length ? `: ${hits.join(', ')}` : '');

  const fresh = named([...missed, ...hits]).find(row => !isIndexed(row));
  $('callout').hidden = !fresh;
  if (!fresh) return;
  const isMissed = missed.includes(fresh.label), isBelow = fresh.y < 70 || (fresh.y > query.y && fresh.y < height - 70);
  lastMissed = isMissed ? fresh.label : lastMissed;
  write($('callout'), `row ${fresh.label} ${isMissed ? 'is missing' : 'found in the tail'}`);
  set($('callout'), { class: `${isMissed ? 'bad' : 'good'} ${isBelow ? 'below' : ''}` });
  place($('callout'), fresh);
}

function createSegment(segment) {
  const figure = create('figure', 'segment'), picture = set(shape('svg'), { viewBox: `0 0 ${width} ${height}`, 'aria-hidden': true });
  const links = set(shape('path'), { d: linksOf(segment).map(pair => line(...pair)).join('') });
  picture.append(links, ...segment.points.map(row => set(shape('circle'), { cx: row.x, cy: row.y, r: 12 })));
  figure.append(picture, create('figcaption', ''));
  return figure;
}

/** A new segment shrinks from the plane to its place. One that compaction wrote only fades in. */
function drawSegments({ segments, hits, job }) {
  const keyOf = ({ points }) => `${points[0].label} ${points.length}`;
  const sealed = segments.slice(0, -1).sort((a, b) => b.points.at(-1).label - a.points.at(-1).label);
  join($('segments'), sealed, keyOf, createSegment, (figure, segment, isNew) => {
    const { points } = segment, deleted = points.filter(row => row.isDeleted).length, picture = figure.firstChild;
    figure.style.order = sealed.indexOf(segment);
    points.forEach(({ isDeleted, label }, i) =>
      set(picture.children[i + 1], { class: isDeleted ? 'tombstone' : hits.includes(label) ? 'hit' : '' }));
    write(figure.lastChild, deleted ? `${deleted} of ${points.length} deleted` : `${points.length} rows`);
    if (!isNew) return;
    const [from, to] = [$('map'), picture].map(node => node.getBoundingClientRect());
    const transform = [`translate(${from.x - to.x}px, ${from.y - to.y}px) scale(${from.width / to.width})`, 'none'];
    animate(picture, segment === sealed[0] ? { transform } : { opacity: [0, 1] }, { duration: 1_200 });
  });
  write($('job'), job ? `${job[0].toUpperCase()}${job.slice(1)}…` : 'Immutable files.');
}

function say(tone, headline, detail) {
  set($('status'), { class: tone });
  write($('status').firstChild, headline);
  write($('status').lastChild, detail);
}

function drawStatus({ outage }, isDown) {
  reportLeftMs = isDown ? reportMs : reportLeftMs;
  if (reportLeftMs > 0) {
    const { lost, acknowledged, recovered } = outage;
    const loss = `${lost.length === 1 ? 'row' : 'rows'} ${list(lost)}, which ${lost.length === 1 ? 'was' : 'were'} never acknowledged`;
    if (isDown) say('bad', 'The power is off.', `Memory is gone. The log has lost ${loss}.`);
    else say('good', `${recovered} of ${acknowledged} acknowledged rows are back.`, `The cut cost only ${loss}.`);
  } else if (scansTail) {
    say('', 'Fresh rows are found at once.', 'Switch off the tail scan, and a search sees only what is indexed.');
  } else if (lastMissed) {
    say('bad', `The search missed row ${lastMissed}.`, 'It was acknowledged, but no link led to it yet.');
  } else {
    say('bad', 'The tail scan is off.', 'Watch the next row that lands near the query.');
  }
}

function draw(frame) {
  const isDown = !frame.segments.length;
  $('pipeline').className = isDown ? 'down' : scansTail ? '' : 'blind';
  $('cut').ariaDisabled = isDown;
  drawLog(frame);
  drawPlane(frame);
  if (!isDown) drawSegments(frame); // The files outlive the server.
  drawStatus(frame, isDown);
}

// Input

function place(node, { x, y }) {
  node.style.setProperty('--x', `${100 * x / width}%`);
  node.style.setProperty('--y', `${100 * y / height}%`);
}

function moveQuery(x, y) {
  Object.assign(query, { x: Math.round(Math.min(width, Math.max(0, x))), y: Math.round(Math.min(height, Math.max(0, y))) });
  $('query').className = 'moved';
  place($('query'), query);
  advance();
}

function pause(value) {
  [isPaused, sentAt] = [value, performance.now()];
  $('pause').textContent = isPaused ? 'Play' : 'Pause';
  $('main').classList.toggle('paused', isPaused);
  advance();
}

$('plane').onpointerdown = $('plane').onpointermove = event => {
  if (event.type === 'pointerdown') $('plane').setPointerCapture(event.pointerId);
  if (!$('plane').hasPointerCapture(event.pointerId)) return;
  const { x, y } = new DOMPoint(event.clientX, event.clientY).matrixTransform($('map').getScreenCTM().inverse());
  moveQuery(x, y);
};
$('query').onkeydown = event => {
  const step = { ArrowLeft: [-1, 0], ArrowRight: [1, 0], ArrowUp: [0, -1], ArrowDown: [0, 1] }[event.key];
  if (!step || event.altKey || event.ctrlKey || event.metaKey) return;
  event.preventDefault();
  moveQuery(query.x + keyStep * step[0], query.y + keyStep * step[1]);
};
$('cut').onclick = () => {
  cutsPower = true;
  pause(false);
};
$('scan').onclick = () => {
  [$('scan').ariaChecked, lastMissed, reportLeftMs] = [scansTail = !scansTail, null, 0];
  advance();
};
$('pause').onclick = () => pause(!isPaused);
place($('query'), query);
pause(reducedMotion.matches);
