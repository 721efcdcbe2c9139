// Calls to the program that serves this page. A failed request throws an Error whose message is meant for the user.

const LOST = 'The program behind this page does not answer. Start it again, then reload the page.';

function lost(error) {
  throw error.name === 'AbortError' ? error : new Error(LOST);
}

async function reply(request) {
  const response = await Promise.resolve(request).catch(lost);
  const text = await response.text();
  const value = text && response.headers.get('Content-Type')?.includes('json') ? JSON.parse(text) : null;
  if (!response.ok) throw new Error(value?.error ?? `The program behind this page answered ${response.status}.`);
  return value;
}

const send = (path, value, signal) =>
  fetch(path, { method: 'POST', headers: { 'Content-Type': 'application/json' }, body: JSON.stringify(value), signal });

export const post = (path, value = {}) => reply(send(path, value));

/** Asks a question, and returns the finished answer. Until then, `onUpdate` receives the answer so far. */
export async function chat(text, conversation, onUpdate, signal) {
  const response = await send('/api/chat', { text, conversation }, signal).catch(lost);
  if (!response.ok) return reply(response);
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  for (let rest = '', partial, chunk; !(chunk = await reader.read().catch(lost)).done;) {
    const lines = (rest + chunk.value).split('\n');
    rest = lines.pop();
    for (const { quoted, written, answer } of lines.map(line => JSON.parse(line))) {
      if (answer) return answer;
      partial = quoted ?? { ...partial, written };
    }
    if (partial) onUpdate?.(partial);
  }
  throw new Error(LOST);
}

export async function upload(path, file) {
  // Otherwise an unreadable file would be reported as a network error.
  await file.slice(0, 1).arrayBuffer().catch(() => { throw new Error('the browser cannot read it'); });
  return reply(fetch(path, { method: 'POST', headers: { 'Content-Type': 'application/octet-stream' }, body: file }));
}

export const remove = path => reply(fetch(path, { method: 'DELETE' }));

export const get = (path, query) => reply(fetch(`${path}?${new URLSearchParams(query)}`));

/** Subscribes to the program's state. Hidden tabs disconnect, because a browser allows only a few connections per origin. */
export function follow(handlers, lost) {
  let events;
  const connect = () => {
    events?.close();
    events = undefined;
    if (document.hidden) return;
    events = new EventSource('/api/events');
    events.onerror = lost;
    for (const [name, handle] of Object.entries(handlers)) {
      events.addEventListener(name, event => handle(JSON.parse(event.data)));
    }
  };
  document.addEventListener('visibilitychange', connect);
  addEventListener('pagehide', () => events?.close());
  connect();
}
