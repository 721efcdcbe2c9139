import { answerBody, promptOf } from './answer.js';
import { chat, post } from './api.js';
import { byId, duration, el } from './dom.js';

const KEPT_MAX = 50;
const FOLLOWED_MAX = 3; // Each answer costs about half a second of CPU.
const REFRESH_PAUSE_MS = 1000;
const KEY = 'minimilvus.talk';
const EXAMPLES = ['What happens after kill -9?', 'What is a timetick?', 'How do I connect Ollama?'];

/** The questions and answers, which survive a reload of the tab. */
export function mountTalk({ open, log, onAdded }) {
  const [turns, form, box] = [byId('turns'), byId('ask'), byId('question')];
  const kept = JSON.parse(sessionStorage.getItem(KEY) ?? '[]');
  const [elements, stale] = [new WeakMap(), new Set()];
  let [lastQuestion, lastQuery, changes, isRefreshing] = [null, null, 0, false];
  let conversation = Promise.resolve(kept.findLast(entry => 'next' in entry)?.next ?? null); // Settles when the last question is answered.
  let stopWriting;

  byId('new-subject').addEventListener('click', () => {
    conversation = Promise.resolve(null);
    kept.forEach(entry => delete entry.next);
    keep();
    byId('new-subject').hidden = true;
    box.focus();
  });

  form.addEventListener('submit', event => {
    event.preventDefault();
    const line = box.value.trim();
    if (!line) return;
    box.value = '';
    if (line.startsWith('+')) add(line.slice(1).trim());
    else ask(line);
  });
  box.addEventListener('keydown', event => {
    if (event.key === 'Enter' && !event.shiftKey && !event.isComposing) {
      event.preventDefault();
      form.requestSubmit();
    } else if (event.key === 'ArrowUp' && !box.value && lastQuestion) {
      event.preventDefault();
      box.value = lastQuestion;
    }
  });
  addEventListener('keydown', event => {
    if (event.key === '/' && !event.target.closest('input, textarea')) {
      event.preventDefault();
      box.focus();
    }
  });

  function turn(...children) {
    byId('welcome').hidden = true;
    form.before(byId('examples'));
    const element = el('article', { class: 'turn' }, children);
    turns.append(element);
    element.scrollIntoView({ block: 'nearest' });
    return element;
  }

  function keep(...entries) {
    kept.push(...entries);
    kept.splice(0, kept.length - KEPT_MAX);
    sessionStorage.setItem(KEY, JSON.stringify(kept));
  }

  async function pending(heading, work, show) {
    const element = turn(el('h3', {}, heading), el('p', { class: 'meta' }, '…'));
    try {
      show(element, await work());
    } catch (error) {
      element.lastChild.replaceWith(el('p', { class: 'bad' }, error.message));
    }
    element.scrollIntoView({ block: 'nearest' });
  }

  /** A new question stops the answer that is being written, and continues its conversation. */
  function ask(question) {
    stopWriting?.abort();
    const element = turn(el('h3', {}, question), el('p', { class: 'meta' }, '…'));
    conversation = conversation.then(earlier => answerInto(element, { question, earlier }).catch(error => {
      element.replaceChildren(element.firstChild, el('p', { class: 'bad' }, error.message));
      return earlier;
    }));
  }

  async function answerInto(element, entry) {
    const [search, changesBefore, stop] = [log.nextSearch(), changes, new AbortController()];
    const stopButton = el('button', { class: 'stop', type: 'button', onclick: () => stop.abort() }, 'Stop');
    element.setAttribute('aria-busy', 'true');
    try {
      entry.answer = await chat(entry.question, entry.earlier, partial => {
        if (!entry.answer) {
          element.lastChild.before(stopButton);
          element.scrollIntoView({ block: 'nearest' });
          stopWriting = stop;
        }
        const isFollowing = element.getBoundingClientRect().bottom <= form.getBoundingClientRect().bottom; // Unless the user scrolled up.
        if ((entry.answer = partial).written != null) element.lastChild.replaceWith(answerBody({ ...partial, quotes: [] }, open));
        if (isFollowing) element.scrollIntoView({ block: 'end' });
      }, stop.signal);
    } catch (error) {
      if (!entry.answer) throw error;
      entry.answer.notice = stop.signal.aborted ? 'Stopped.' : error.message;
    } finally {
      element.removeAttribute('aria-busy');
    }
    const { answer } = entry;
    [lastQuestion, lastQuery, entry.next] = [entry.question, answer.context?.query ?? entry.question, answer.context?.conversation ?? null];
    elements.set(entry, element);
    element.replaceChildren(...answerParts(entry).filter(Boolean));
    element.scrollIntoView({ block: 'nearest' });
    byId('new-subject').hidden = false;
    keep(entry);
    reveal(answer);
    tellWait(element, search);
    if (changes !== changesBefore) refresh(() => false); // A file changed while this question was in flight.
    return entry.next;
  }

  /** Asks the latest questions again, and the older ones that quote a changed file: one at a time, newest first. */
  async function refresh(isChanged) {
    changes++;
    // The first drop deselects the manual, which would turn its answers into "I don't know".
    kept.filter(({ answer }) => answer && (answer.isUnsure || answer.quotes[0]?.source !== 'documentation')).reverse()
      .filter((entry, age) => age < FOLLOWED_MAX || [...entry.answer.quotes, ...entry.answer.context?.passages ?? []].some(isChanged))
      .forEach(entry => stale.add(entry));
    if (isRefreshing) return;
    isRefreshing = true;
    while (stale.size > 0) {
      for (const entry of [...stale]) {
        stale.delete(entry);
        await chat(entry.question, entry.answer.context?.earlier ?? entry.earlier).then(answer => update(entry, answer))
          .catch(error => update(entry, { ...entry.answer, notice: `This answer may be out of date. ${error.message}` }));
      }
      if (stale.size > 0) await new Promise(resolve => setTimeout(resolve, REFRESH_PAUSE_MS)); // Leaves CPU for a bulk load.
    }
    isRefreshing = false;
  }

  function update(entry, answer) {
    const content = ({ quotes, nearest, isUnsure, notice, context }) => JSON.stringify([quotes, nearest, isUnsure, notice, context?.prompt]);
    if (content(answer) === content(entry.answer)) return;
    const [before, after] = [entry.answer, answer].map(({ isKnown, quotes }) => isKnown ? quotes.map(quote => quote.text) : ['I don’t know.']);
    const [isReworded, isMoved] = [before.join() !== after.join(), answer.quotes[0]?.path !== entry.answer.quotes[0]?.path];
    if (isReworded) entry.replaced = before.filter(text => !after.includes(text));
    entry.answer = answer;
    elements.get(entry).replaceChildren(...answerParts(entry).filter(Boolean));
    keep();
    if ((isReworded || isMoved) && entry === kept.at(-1)) {
      elements.get(entry).scrollIntoView({ block: 'nearest' });
      reveal(answer);
    }
  }

  /** Appends how long the search waited for the log, as a link to its full path. */
  async function tellWait(answer, search) {
    const waited = await search;
    if (waited) answer.lastChild.append(' · ', el('button', { class: 'link', type: 'button', onclick: waited.show }, waited.text));
  }

  const add = sentence => pending(`+ ${sentence}`, () => post('/api/notes', { text: sentence }), (element, receipt) => {
    element.replaceWith(showNote(receipt));
    keep({ receipt });
    onAdded();
  });

  const showAnswer = entry => elements.set(entry, turn(answerParts(entry))).get(entry);

  function answerParts({ question, answer, isAgain, replaced }) {
    return [
      isAgain && el('p', { class: 'again' }, 'asked again automatically'),
      el('h3', {}, question),
      answer.context?.isFollowUp && el('p', { class: 'subject' }, `Follow-up about: ${answer.context.conversation.subject}`),
      replaced && el('p', { class: 'updated' }, el('strong', {}, 'Updated'), el('del', {}, replaced.join(' '))),
      answer.notice && el('p', { class: 'notice' }, answer.notice),
      answerBody(answer, open),
      promptOf(answer),
      el('p', { class: 'meta' }, timing(answer.timing))];
  }

  const showNote = ({ sentence, untilAcknowledged, untilFound }) => turn(
    el('h3', {}, `+ ${sentence}`),
    el('p', { class: 'meta' }, `Stored durably after ${duration(untilAcknowledged)}; another connection found it ${duration(untilFound)} later.`));

  const timing = ({ embedding, searching, answering }) =>
    `${duration(embedding + searching + answering)}: embedded in ${duration(embedding)}, searched in ${duration(searching)}, answered in ${duration(answering)}`;

  /** Opens the document automatically, except on a narrow screen, where it is below the chat. */
  function reveal({ isKnown, quotes: [first] }) {
    if (isKnown && first?.source && matchMedia('(min-width: 721px)').matches) open(first, { focus: false });
  }

  for (const entry of kept) {
    if (entry.answer) showAnswer(entry);
    else showNote(entry.receipt);
    lastQuestion = entry.question ?? lastQuestion;
    lastQuery = entry.answer?.context?.query ?? entry.question ?? lastQuery;
  }
  byId('new-subject').hidden = !kept.some(entry => entry.next);

  return {
    ask,
    turn,
    refresh,
    /** Suggests questions about the project's documentation while it is selected. */
    suggest(sources) {
      byId('invitation').hidden = sources.some(source => source.id !== 'documentation');
      const isReady = sources.some(source => source.id === 'documentation' && source.isTicked && source.files.length > 0);
      const example = text => !kept.some(entry => entry.question === text)
        && el('button', { type: 'button', onclick: event => { event.target.remove(); ask(text); } }, text);
      byId('examples').replaceChildren(...isReady
        ? [el('span', {}, 'Or ask MiniMilvus about itself:'), ...EXAMPLES.map(example).filter(Boolean)]
        : []);
    },
    /** The last question, in a form that needs no conversation. */
    get lastQuestion() { return lastQuery; },
    answeredAgain(question, answer) {
      keep({ question, answer, isAgain: true });
      showAnswer(kept.at(-1));
      reveal(answer);
    },
  };
}
