// The link is the whole state of a run. Each control makes a new link, the worker plays it (Player.cs), and this file shows the View.
const $ = id => document.getElementById(id);
const { element } = Renderer;
const renderers = [Renderer.create($('drawing')), Renderer.createList($('steps'), index => showStep(index))];
const runMsMax = 30_000, stepMs = 600, playbackMsMax = 2_400;
const corners = [{ x: 0, y: 0 }, { x: 100, y: 100 }];
let worker, view, playback, steps = [], queue = Promise.resolve(), pending = 0, isManual = false, tool = 'search';

// Runs

function play(link) {
  let timer;
  return new Promise((resolve, reject) => {
    worker ??= new Worker('worker.js', { type: 'module' });
    worker.onerror = () => reject(new Error('The simulator could not be loaded, or has crashed.'));
    worker.onmessage = ({ data }) => {
      if (data.hasStarted) timer = setTimeout(() => reject(new Error('This run took too long and was stopped.')), runMsMax);
      else resolve(JSON.parse(data.json));
    };
    worker.postMessage(link);
  }).finally(() => clearTimeout(timer));
}

/** Quick clicks are queued. Each link is made when its turn comes, from the result of the previous one. */
function navigate(makeLink) {
  pending++;
  $('main').ariaBusy = true;
  queue = queue.then(async () => {
    const link = makeLink(), hash = location.hash;
    if (link === null) return;
    show(await play(link));
    if (!view.error && hash === location.hash) history.replaceState(null, '', `#${linkTo({})}`);
  }).catch(error => {
    worker?.terminate();
    worker = null;
    showError(location.protocol === 'file:' ? 'The playground needs a web server. Run the book command without --output.' : error.message);
  }).finally(() => { $('main').ariaBusy = --pending > 0; });
}

function linkTo({ moves = view.moves, flipped }) {
  const off = view.switches.filter(({ id, isOff }) => isOff !== (id === flipped)).map(({ id }) => id);
  return `scene=${view.scene}${off.length ? `&off=${off}` : ''}${moves.length ? `&run=${moves}` : ''}`;
}

const controlOf = move => view.controls.find(({ id }) => id === move?.match(/\w+/)[0]);
const amount = ({ label }, value) => `${Number(value).toLocaleString('en')} ${label}`;
const switchOf = action => view.switches.find(({ id }) => id === action);
const timed = move => isManual && controlOf(move)?.group !== 'Time' ? `~${move}` : move;
const linkAfter = action => switchOf(action) ? linkTo({ flipped: action })
  : controlOf(action)?.isAllowed ? linkTo({ moves: [...view.moves, action] }) : null;
const perform = action => navigate(() => linkAfter(action));
const startOver = () => navigate(() => `scene=${view?.scene ?? 1}`);

// The page

function showError(message) {
  $('loading').hidden = true;
  $('error').hidden = !message;
  $('error').firstChild.textContent = message;
}

/** With a delay, the following steps are played too. */
function showStep(index, delay) {
  clearTimeout(playback);
  const { states, panels, log } = view.now ?? steps.at(-1);
  const shown = steps.with(-1, { ...steps.at(-1), states, panels, log });
  renderers.forEach(renderer => renderer.draw(shown, index, view.replay));
  if (delay && index < steps.length - 1) playback = setTimeout(showStep, delay, index + 1, delay);
}

function show(next) {
  const stopsTime = of => /^(~|step)/.test(of.guide[of.hint]?.action);
  if (next.scene !== view?.scene) [isManual, tool] = [stopsTime(next), 'search'];
  else if ('hint' in next && stopsTime(next) !== stopsTime(view)) isManual = stopsTime(next);
  view = next;
  const added = view.replay.steps;
  for (const { graph } of added.flatMap(step => step.panels ?? [])) if (graph) graph.corners = corners;
  steps = [...steps.slice(0, view.kept), ...added];

  showError(view.error);
  document.title = `${view.replay.title} | MiniMilvus playground`;
  $('main').hidden = $('scene').hidden = false;
  $('scene').replaceChildren(...view.titles.map((title, i) => new Option(`${i + 1}. ${title}`, i + 1, false, i + 1 === view.scene)));
  $('chapter').href = view.page;
  $('notice').textContent = view.notice;
  $('undo').disabled = !view.moves.length;
  $('share').textContent = 'Copy link';
  showGuide();
  showControls();
  const isAnimated = view.kept && added.length && !matchMedia('(prefers-reduced-motion: reduce)').matches;
  showStep(isAnimated ? view.kept : steps.length - 1, Math.min(stepMs, playbackMsMax / added.length));
  if (view.replay.verdict) [window, $('stage')].forEach(scroller => scroller.scrollTo(0, 0));
}

function showGuide() {
  const hint = view.guide[view.hint], flipped = switchOf(hint?.action);
  const consequences = view.switches.filter(({ isOff }) => isOff).map(({ consequence }) => consequence).join(' ');
  $('progress').textContent = hint ? `Guide, ${view.hint + 1} of ${view.guide.length}` : 'Your own experiment';
  $('hint').textContent = hint?.text ?? (view.replay.verdict
    ? `${consequences} Switch it on to replay the same actions, or undo.`
    : consequences || `No fault should break a rule.${view.switches.length ? ' Changing a switch replays your actions.' : ''}`);
  $('follow').textContent = !hint ? 'Restart the guide'
    : flipped ? `Switch ${flipped.isOff ? 'on' : 'off'} ${flipped.id}`
    : controlOf(hint.action)?.values ? `Try ${amount(controlOf(hint.action), hint.action.split(':')[1])}`
    : controlOf(hint.action)?.label ?? (view.scene < view.titles.length ? 'Next scene' : 'First scene');
}

/** The label follows the thumb. The simulation runs when the thumb is released. */
function drawSlider(control) {
  const { id, values, value, isAllowed } = control, shown = element('b');
  const input = Object.assign(element('input'), { id: `slide-${id}`, type: 'range', max: values.length - 1, disabled: !isAllowed });
  input.value = values.indexOf(value);
  input.oninput = () => { shown.textContent = input.ariaValueText = amount(control, values[input.value]); };
  input.onchange = () => perform(`${id}:${values[input.value]}`);
  input.oninput();
  return element('label', '', [element('small', '', id), shown, input]);
}

function showControls() {
  const suggested = view.guide[view.hint]?.action, focused = document.activeElement.id;
  const buttons = view.controls.filter(({ values }) => !values);
  const isSuggested = id => suggested?.split(':')[0] === id && 'suggested';
  const button = (id, text, classes, onclick, more) => Object.assign(element('button', classes, text), { id, onclick, ...more });
  const group = (title, buttons) => buttons.length ? [element('section', '', [element('h2', '', title), buttons])] : [];
  const setting = change => () => {
    change();
    showControls();
  };
  const automatic = button('automatic', 'automatic', '', setting(() => { isManual = !isManual; }),
    { role: 'switch', ariaChecked: !isManual, title: 'When this is off, time stands still until you advance it.' });
  $('sliders').replaceChildren(...view.controls.filter(({ values }) => values).map(drawSlider));
  $('controls').replaceChildren(
    ...group('Switches', view.switches.map(({ id, isOff, consequence }) =>
      button(`switch-${id}`, id, isSuggested(id), () => perform(id), { role: 'switch', ariaChecked: !isOff, title: consequence }))),
    ...group('Click to', view.controls.filter(({ takesPoint }) => takesPoint).map(({ id }) =>
      button(`tool-${id}`, id, '', setting(() => { tool = id; }), { ariaPressed: tool === id, title: `Click on layer 0 to ${id}.` }))),
    ...[...Map.groupBy(buttons, control => control.group)].flatMap(([title, controls]) => group(title, [
      title === 'Time' && automatic,
      controls.map(({ id, label, isActive, isAllowed }) =>
        button(`do-${id}`, label, [isActive && 'active', isSuggested(timed(id))], () => perform(timed(id)), { disabled: !isAllowed })),
    ])));
  if (focused) $(focused)?.focus({ preventScroll: true });
  const next = document.querySelector('.suggested'), bar = $('controls').parentElement;
  if (next) bar.scrollLeft = next.offsetLeft - (bar.clientWidth - next.offsetWidth) / 2;
}

$('follow').onclick = () => navigate(() => {
  const hint = view.guide[view.hint];
  return hint?.action ? linkAfter(hint.action) : `scene=${hint ? view.scene % view.titles.length + 1 : view.scene}`;
});
$('drawing').addEventListener('pick', ({ detail }) =>
  perform(timed([tool, ...detail.map(value => Math.round(Math.min(100, Math.max(0, value))))].join(':'))));
$('scene').onchange = () => { location.hash = `scene=${$('scene').value}`; };
$('undo').onclick = () => navigate(() => linkTo({ moves: view.moves.slice(0, -1) }));
$('reset').onclick = $('dismiss').onclick = startOver;
$('share').onclick = async () => {
  try {
    await navigator.clipboard.writeText(location.href);
    $('share').textContent = 'Copied';
  } catch {
    $('notice').textContent = 'Copy the link from the address bar. It reproduces this run.';
  }
};
onhashchange = () => navigate(() => location.hash.slice(1));
onhashchange();
