import { get } from './api.js';
import { byId, el } from './dom.js';

const RETRY_AFTER_MS = 3000;
const SMALL_WINDOW = '(max-height: 899px), (max-width: 1050px)'; // The log would crowd out the answers.
const FOLDED_KEY = 'minimilvus.log-folded';

/** The live log, drawn by the server's own modules. */
export function mountLog() {
  const [panel, host, foldButton] = [byId('log'), byId('tape'), byId('log-fold')];
  let drawing, pipeline, tape, stopWaiting;

  function fold(isFolded) {
    panel.classList.toggle('folded', isFolded);
    foldButton.setAttribute('aria-expanded', String(!isFolded));
    foldButton.title = isFolded ? 'Show the log' : 'Hide the log';
  }
  foldButton.addEventListener('click', () => {
    const isFolded = !panel.classList.contains('folded');
    localStorage.setItem(FOLDED_KEY, JSON.stringify(isFolded));
    fold(isFolded);
  });
  fold(JSON.parse(localStorage.getItem(FOLDED_KEY)) ?? matchMedia(SMALL_WINDOW).matches);

  async function start() {
    const { problem } = await get('/api/log', {}).catch(error => ({ problem: error.message }));
    if (problem) {
      host.replaceChildren(el('p', { class: 'empty' }, problem));
      setTimeout(start, RETRY_AFTER_MS);
      return;
    }
    drawing = await import('/webui/tape.js');
    const pace = new drawing.Pace();
    byId('pace').append(drawing.paceControls(pace));
    drawing.mountLegend(byId('legend'));
    pipeline = drawing.connect();
    // A segment's rows include replaced ones and one per source, so their count would contradict the page's passage count.
    tape = drawing.mountTape(host, { pipeline, pace, heading: false, rowCounts: false, detail: byId('way') });
  }
  start();

  return {
    /** Closes the path of the selected entry, which covers the document. */
    close: () => tape?.choose(null),

    /**
     * Call this before a question. Resolves with what the next search waited for, or with nothing if another question comes first.
     * There is no timeout, because the event stream may lag behind the answer.
     */
    nextSearch() {
      stopWaiting?.();
      const known = new Set(pipeline?.searches);
      return new Promise(resolve => {
        const unsubscribe = pipeline?.onChange(() => {
          const search = pipeline.searches.find(one => !known.has(one));
          if (search) stopWaiting({ text: drawing.waitedBriefly(search), show: () => tape.choose(search) });
        });
        stopWaiting = result => {
          unsubscribe?.();
          resolve(result);
        };
      });
    },
  };
}
