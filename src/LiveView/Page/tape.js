// Draws one log as a tape: the entries from left to right, the marks above them, and a lane for each reader below.
// It works on any page that serves /webui/ from its own origin: mountTape(element, { collection: 'docs' }).

import { layOut } from './cells.js';
import { Detail } from './detail.js';
import { drawLanes, newLanes, readers } from './lanes.js';
import { drawMarks, heldBack, tellMarks } from './marks.js';
import { PacedLog, Pace } from './pace.js';
import { connect } from './pipeline.js';
import { beginning, format, isBelow } from './position.js';
import { count, element, plural } from './text.js';
import { describe, waitedBriefly } from './way.js';

export { connect, Pace, waitedBriefly };

const cellsShown = 240;
const kinds = {
  insert: 'insert', delete: 'delete', transaction: 'transaction, such as an upsert', ddl: 'schema change', flush: 'segment start or flush',
  tick: 'timetick', search: 'search, which saw everything to its left',
};

const stylesheet = () => element('link', { rel: 'stylesheet', href: new URL('./tape.css', import.meta.url).href });

/**
 * Shows a log in `host` and follows it; returns { pace, choose(search), close() }.
 * Options:
 *   events               the address of the event stream
 *   channel, collection  selects a log by its name or by a collection in it; the default is the log written last
 *   pipeline, pace       an event stream (pipeline.js) and a playback speed (pace.js) shared by several tapes
 *   heading: false       omits the title and the buttons
 *   rowCounts: false     omits the row counts of segments from the lanes
 *   detail               the element that shows the path of a clicked item; the default is below the tape
 */
export function mountTape(host, options = {}) {
  const pipeline = options.pipeline ?? connect(options.events);
  const pace = options.pace ?? new Pace();
  const root = host.shadowRoot ?? host.attachShadow({ mode: 'open' });
  const tape = new Tape(root, pipeline, pace, options);
  return {
    pace,
    choose: search => tape.choose(search ? { search } : null),
    close() {
      tape.close();
      if (!options.pipeline) pipeline.close();
      root.replaceChildren();
    },
  };
}

/** Shows in `host` what the symbols on a tape mean. */
export function mountLegend(host) {
  const items = Object.entries(kinds).map(([kind, meaning]) => element('li', { className: `key-${kind}` }, meaning));
  host.attachShadow({ mode: 'open' }).append(stylesheet(), element('ul', { className: 'legend', 'aria-label': 'Legend' }, ...items));
}

/** The buttons Live, Slow and Pause. */
export function paceControls(pace) {
  const modes = [['live', 'Live', 'Real time'], ['slow', 'Slow', 'One entry a second'], ['paused', 'Pause', 'Pauses this view only; the server keeps running']];
  const buttons = modes.map(([mode, name, title]) => element('button', { type: 'button', title, onclick: () => pace.mode = mode }, name));
  const show = () => buttons.forEach((button, i) => button.setAttribute('aria-pressed', String(modes[i][0] === pace.mode)));
  pace.onChange(show);
  show();
  return element('div', { className: 'pace', role: 'group', 'aria-label': 'Playback speed' }, ...buttons);
}

function namesOn(log, isNarrowed) {
  const names = [...new Set(log.shards.map(shard => shard.collection ?? shard.shard))];
  if (names.length === 0) return isNarrowed ? 'Other collections' : 'No collection';
  return names.length > 4 ? `${names.slice(0, 3).join(', ')} and ${names.length - 3} more` : names.join(', ');
}

class Tape {
  #cells = new Map();
  #isFollowing = true;
  #isDrawing = false;
  #chosen = null;
  #current = null;

  constructor(root, pipeline, pace, options) {
    this.pipeline = pipeline;
    this.options = options;
    const style = stylesheet();
    this.title = element('h2', {});
    this.layer = element('div', { className: 'layer' });
    this.track = element('div', { className: 'track' }, this.layer);
    this.window = element('div', { className: 'window', role: 'group', 'aria-label': 'Log entries' }, this.track);
    this.#listen();
    this.marks = element('p', { className: 'marks' });
    this.held = element('p', { className: 'held' });
    this.latest = element('button', { type: 'button', className: 'latest', hidden: true, onclick: () => this.#follow() }, 'Newest →');
    this.detail = new Detail(options.detail, style, () => this.#closeDetail());
    this.empty = element('p', { className: 'empty' });
    this.lanes = newLanes();
    this.body = element('div', { className: 'body' },
      element('div', { className: 'names', 'aria-hidden': 'true' },
        element('div', {}, 'Log', element('small', {}, 'written once')),
        ...readers.map(reader => element('div', { className: reader.name.replace(' ', '-') }, reader.title, element('small', {}, reader.does)))),
      element('div', { className: 'view' }, this.window, this.latest));
    this.told = element('div', { className: 'told' }, this.marks, this.held);
    this.frame = element('div', { className: 'tape' },
      options.heading === false ? null : element('header', {}, this.title, options.pace ? null : paceControls(pace)),
      this.empty, this.body, this.told, options.detail ? null : this.detail.root);
    root.replaceChildren(style, this.frame);
    this.size = new ResizeObserver(() => this.draw());
    this.size.observe(this.window);
    this.paced = new PacedLog(pace, () => pipeline.find(options), () => this.draw());
    this.stop = pipeline.onChange(() => {
      if (this.drawn !== this.#state()) this.draw();
    });
  }

  close() {
    this.stop();
    this.size.disconnect();
    this.paced.close();
    this.detail.show(null);
    cancelAnimationFrame(this.gliding);
  }

  draw() {
    if (this.#isDrawing) return;
    this.#isDrawing = true;
    requestAnimationFrame(() => {
      this.#isDrawing = false;
      this.drawn = this.#state();
      this.#draw(this.paced.log);
    });
  }

  /** @param chosen The { entry } or { search } whose path is shown, or null. */
  choose(chosen) {
    this.#chosen = chosen;
    if (chosen?.entry) this.#current = chosen.entry.position.text;
    this.draw();
  }

  #listen() {
    this.window.onscroll = () => this.#scrolled();
    this.window.onkeydown = event => this.#key(event);
    // User input stops the animation, so that later scroll events are attributed to the user.
    for (const touch of ['wheel', 'pointerdown', 'touchstart']) {
      this.window.addEventListener(touch, () => {
        cancelAnimationFrame(this.gliding);
        this.gliding = 0;
      }, { passive: true });
    }
  }

  #state() {
    return `${this.pipeline.status} ${this.pipeline.problem} ${this.paced.log?.name} ${this.paced.log?.version}`;
  }

  #draw(log) {
    const isGone = this.pipeline.status === 'gone';
    this.frame.classList.toggle('gone', isGone);
    // The entries and marks of a log that has moved to another process no longer advance here.
    const hasEntries = Boolean(log?.isWrittenHere && log.entries.length);
    this.empty.hidden = hasEntries;
    this.body.hidden = this.told.hidden = !hasEntries;
    this.title.replaceChildren(...(log ? [namesOn(log, this.pipeline.selected !== null), ' ', element('small', {}, log.name)] : ['The log']));
    if (!hasEntries) {
      this.empty.textContent = this.#whyEmpty(log);
      return;
    }
    if (this.name !== log.name) this.#forget();
    this.name = log.name;
    const places = this.#drawCells(log);
    this.layer.querySelectorAll('.mark').forEach(old => old.remove());
    this.layer.append(...drawMarks(log.marks, places), ...this.lanes.filter(lane => !lane.isConnected));
    drawLanes(this.lanes, log, places, search => this.choose({ search }), { ...this.options, includes: shard => this.pipeline.includes(shard) });
    this.marks.replaceChildren(...tellMarks(log));
    this.held.textContent = isGone ? `${this.pipeline.problem}. Showing the last known state.` : heldBack(log);
    // Uses the entry's latest state, because it reaches more stations while it is shown.
    const entry = this.#chosen?.entry;
    this.detail.show(entry ? { entry: log.byPosition.get(entry.position.text) ?? entry } : this.#chosen, log, this.pipeline.stations);
    if (this.#isFollowing) this.#glide();
  }

  #whyEmpty(log) {
    if (this.pipeline.status === 'gone') return `${this.pipeline.problem}.`;
    if (this.pipeline.status === 'connecting') return 'Connecting …';
    if (!log) return 'No such log is known yet.';
    if (!log.isWrittenHere) return 'This process does not have this log open. The page of its streaming node shows the entries.';
    return isBelow(beginning, log.marks.confirmed) ? 'This process has no recent entries in memory.' : 'Nothing has been written yet.';
  }

  /** Scrolls to the newest entry, smoothly unless the user prefers reduced motion. */
  #glide() {
    cancelAnimationFrame(this.gliding);
    const left = this.window.scrollWidth - this.window.clientWidth - this.window.scrollLeft;
    const isCalm = matchMedia('(prefers-reduced-motion: reduce)').matches;
    this.window.scrollLeft += isCalm || left > this.window.clientWidth || left < 2 ? left : Math.ceil(left / 6);
    this.gliding = !isCalm && left > 2 && this.#isFollowing ? requestAnimationFrame(() => this.#glide()) : 0;
  }

  /** Clears the cells, because another log has different entries at the same positions. */
  #forget() {
    this.layer.replaceChildren();
    this.#cells.clear();
    [this.#chosen, this.#current, this.places] = [null, null, null];
  }

  /** Adds new cells, removes expired ones, and returns the layout. */
  #drawCells(log) {
    const shown = log.entries.slice(-cellsShown);
    const wanted = new Set(shown.map(entry => entry.position.text));
    for (const [key, cell] of this.#cells) {
      if (wanted.has(key)) continue;
      cell.remove();
      this.#cells.delete(key);
      if (this.#current === key) this.#current = null;
    }
    const { places, width } = layOut(shown);
    this.layer.querySelectorAll('.missing').forEach(old => old.remove());
    for (const place of places) {
      const cell = place.entry ? this.#cellOf(place.entry, log)
        : element('span', { className: 'missing', title: `${plural(place.missing, 'entry', 'entries')} not shown individually` }, `+${count(place.missing)}`);
      cell.style.left = `${place.x}px`;
      cell.style.width = `${place.width}px`;
      if (!cell.isConnected) this.layer.append(cell);
    }
    this.track.style.width = `${width + 30}px`;
    // Keeps older entries in view while others expire on the left.
    const seen = this.#isFollowing ? null : this.places?.find(place => place.entry && place.x >= this.window.scrollLeft);
    const now = seen && places.find(place => place.entry?.position.text === seen.entry.position.text);
    if (now) this.window.scrollLeft += now.x - seen.x;
    this.places = places;
    return places;
  }

  #cellOf(entry, log) {
    const key = entry.position.text;
    let cell = this.#cells.get(key);
    if (!cell) {
      cell = element('button', { type: 'button', tabIndex: -1, title: describe(entry), onclick: () => this.choose(this.#isChosen(key) ? null : { entry }) });
      cell.dataset.key = key;
      cell.setAttribute('aria-label', `Position ${format(entry.position)}, ${describe(entry)}`);
      this.#cells.set(key, cell);
    }
    const state = !isBelow(entry.position, log.marks.durable) ? 'written' : isBelow(entry.position, log.marks.truncated) ? 'truncated' : 'durable';
    const side = entry.kind !== 'transaction' ? '' : entry.message.startsWith('Begin') ? 'begin' : 'end';
    cell.className = `cell ${entry.kind} ${side} ${state}`;
    cell.classList.toggle('other', Boolean(entry.shard) && !this.pipeline.includes(entry.shard));
    cell.setAttribute('aria-pressed', String(this.#isChosen(key)));
    cell.tabIndex = (this.#current ?? log.entries.at(-1).position.text) === key ? 0 : -1;
    return cell;
  }

  #isChosen(key) {
    return this.#chosen?.entry?.position.text === key;
  }

  #closeDetail() {
    const cell = this.#cells.get(this.#chosen?.entry?.position.text);
    this.choose(null);
    cell?.focus();
  }

  #key(event) {
    const keys = [...this.#cells.keys()];
    const at = keys.indexOf(event.target.dataset?.key);
    const next = { ArrowLeft: at - 1, ArrowRight: at + 1, Home: 0, End: keys.length - 1 }[event.key];
    if (event.key === 'Escape' && this.#chosen !== null) this.#closeDetail();
    if (at < 0 || next === undefined || !keys[next]) return;
    event.preventDefault();
    this.#current = keys[next];
    this.#isFollowing = next === keys.length - 1;
    const [from, to] = [event.target, this.#cells.get(keys[next])];
    [from.tabIndex, to.tabIndex] = [-1, 0];
    to.focus();
  }

  #scrolled() {
    if (this.gliding) return;
    this.#isFollowing = this.window.scrollLeft + this.window.clientWidth >= this.window.scrollWidth - 30;
    this.latest.hidden = this.#isFollowing;
  }

  #follow() {
    this.#isFollowing = true;
    this.#current = null;
    this.latest.hidden = true;
    this.draw();
  }
}
