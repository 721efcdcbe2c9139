import { answerBody, promptOf } from './answer.js';
import { chat, post } from './api.js';
import { byId, duration, el } from './dom.js';
import { basisOf, outdated, snapshot, versionsOf } from './versions.js';

const KEPT_MAX = 50;
const FOLLOWED_MAX = 3; // So many of the latest questions are retried if unanswered. Each costs about half a second of CPU.
const KEY = 'minimilvus.talk';
const EXAMPLES = ['What happens after kill -9?', 'What is a timetick?', 'How do I connect Ollama?'];

/** The questions and answers, which survive a reload of the tab. */
export function mountTalk({ open, log }) {
  const [turns, form, box] = [byId('turns'), byId('ask'), byId('question')];
  const kept = JSON.parse(sessionStorage.getItem(KEY) ?? '[]');
  const elements = new WeakMap();
  let [lastQuestion, lastQuery, isRefreshing] = [null, null, false];
  let library = snapshot({ sources: [], isIndexing: true });
  let conversation = Promise.resolve(kept.findLast(entry => 'next' in entry)?.next ?? null); // Settles when the last question is answered.
  let stopWriting, stopAnswering;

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
    if (/^\+(\s|$)/.test(line)) add(line.slice(1).trim()); // "+44 20 …?" is a question.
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
    } else if (event.key === 'Escape' && !event.isComposing && !event.target.closest('#document')) {
      stopAnswering?.abort();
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
    const [search, searched, stop] = [log.nextSearch(), library, new AbortController()];
    stopAnswering = stop;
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
      const reason = stop.signal.aborted ? 'Stopped.' : error.message;
      if (!entry.answer) throw new Error(reason);
      entry.answer.notice = reason;
    } finally {
      element.removeAttribute('aria-busy');
    }
    const { answer } = entry;
    [lastQuestion, lastQuery, entry.next] = [entry.question, answer.context?.query ?? entry.question, answer.context?.conversation ?? null];
    entry.versions = versionsOf(answer, searched);
    entry.attempt = attemptOf(entry, answer, searched);
    elements.set(entry, element);
    element.replaceChildren(...answerParts(entry).filter(Boolean));
    element.scrollIntoView({ block: 'nearest' });
    byId('new-subject').hidden = false;
    keep(entry);
    reveal(answer);
    tellWait(element, search);
    review(); // A file may have changed while this question was in flight.
    return entry.next;
  }

  /** Marks the answers that are out of date, and asks again where that can help: one at a time, newest first. */
  async function review() {
    const answered = () => kept.filter(entry => entry.answer).reverse();
    answered().forEach(mark);
    if (isRefreshing) return;
    isRefreshing = true;
    try {
      for (let entry; (entry = answered().find(isDue));) await askAgain(entry);
    } finally {
      isRefreshing = false;
    }
  }

  function mark(entry) {
    const [element, reason] = [elements.get(entry), outdated(entry, library)];
    element.classList.toggle('stale', Boolean(reason));
    const [label, text] = [element.querySelector('.outdated span'), reason ? `${reason} ${entry.failure ?? ''}`.trim() : ''];
    if (label.textContent !== text) label.textContent = text; // A screen reader announces every change.
  }

  /** A file of the answer has a new version; or the question is still open, and indexing has finished with other files. */
  function isDue(entry, age) {
    const { answer, attempt } = entry;
    const isOpen = attempt?.isPartial || (!isSure(answer) && age < FOLLOWED_MAX);
    return hasNewVersion(answer, attempt?.versions, library)
      || (isOpen && library.checksum !== undefined && library.checksum !== attempt?.checksum);
  }

  /** The new answer replaces the old one only if it is sure or follows an edit. Written text gives way only to written text. */
  async function askAgain(entry) {
    const [old, searched, stop] = [entry.answer, library, new AbortController()];
    const isEdited = hasNewVersion(old, entry.versions, searched);
    // With the same evidence, a model would only reword its text.
    const confirms = found => Boolean(old.written && found.context) && evidence(found, old) === evidence(old, old);
    let answer;
    try {
      answer = await chat(entry.question, old.context?.earlier ?? entry.earlier, partial => {
        answer ??= partial;
        if (confirms(answer)) stop.abort();
      }, stop.signal);
    } catch (error) {
      if (!stop.signal.aborted) answer = { notice: error.message };
    }
    const isConfirmed = confirms(answer);
    const hasFailed = !isConfirmed && (!answer.quotes || (old.written && !answer.written));
    const isBetter = !isConfirmed && !hasFailed && (isEdited || isSure(answer));
    entry.failure = hasFailed ? answer.notice : undefined;
    if (isBetter) update(entry, answer);
    if (isConfirmed || isBetter) entry.versions = versionsOf(entry.answer, searched);
    entry.attempt = attemptOf(entry, answer, searched);
    mark(entry);
    keep();
  }

  function update(entry, answer) {
    const texts = ({ isKnown, written, quotes }) => written ? [written] : isKnown ? quotes.map(quote => quote.text) : ['I don’t know.'];
    const [before, after] = [texts(entry.answer), texts(answer)];
    const [isReworded, isMoved] = [before.join() !== after.join(), answer.quotes[0]?.path !== entry.answer.quotes[0]?.path];
    if (isReworded) entry.replaced = before.filter(text => !after.includes(text));
    entry.answer = answer;
    elements.get(entry).replaceChildren(...answerParts(entry).filter(Boolean));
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
  });

  const showAnswer = entry => elements.set(entry, turn(answerParts(entry))).get(entry);

  function answerParts({ question, answer, isAgain, replaced }) {
    const notice = answer.notice?.replace(answer.indexingNotice ?? '', '').trim();
    return [
      isAgain && el('p', { class: 'again' }, 'asked again automatically'),
      el('h3', {}, question),
      answer.context?.isFollowUp && el('p', { class: 'subject' }, `Follow-up about: ${answer.context.conversation.subject}`),
      replaced && el('p', { class: 'updated' }, el('strong', {}, 'Updated'), el('del', {}, replaced.join(' '))),
      el('p', { class: 'outdated' }, el('strong', {}, 'Out of date'), el('span'), ' ',
        el('button', { class: 'link', type: 'button', onclick: () => ask(answer.context?.query ?? question) }, 'Ask again')),
      notice && el('p', { class: 'notice' }, notice),
      answer.indexingNotice && el('p', { class: 'notice while-indexing' }, answer.indexingNotice),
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
    setLibrary(value) {
      library = value;
      review();
    },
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
      const entry = { question, answer, isAgain: true, versions: versionsOf(answer, library) };
      entry.attempt = attemptOf(entry, answer, library);
      keep(entry);
      showAnswer(entry);
      reveal(answer);
    },
  };
}

const isSure = ({ written, isKnown, isUnsure }) => Boolean(written) || (isKnown && !isUnsure);

/** What was searched when a question was last asked, so that a failing model is not asked again until something changes. */
const attemptOf = ({ answer }, result, library) =>
  ({ versions: versionsOf(answer, library), checksum: library.checksum, isPartial: Boolean(result.indexingNotice) });

const hasNewVersion = (answer, known, library) => versionsOf(answer, library).some((version, i) => version && version !== known?.[i]);

/** The best quote of an answer, and what its prompt has from the files that the old answer rests on. */
function evidence({ quotes, context }, old) {
  const basis = basisOf(old);
  const passages = context.passages.filter(({ source, path }) => basis.some(place => place.source === source && place.path === path));
  return JSON.stringify([old.quotes.length > 0 && quotes[0]?.text, passages.map(passage => passage.text).sort()]);
}
