// Follows a stream of server-sent events. EventSource would hide the status of an error, and the comments of an idle server.

import { needsLogin, noAnswer, problemOf, request } from './server.js';

const RETRY_MS = 1000;
// An idle server sends a comment every two seconds.
const SILENCE_MS = 5000;
const RECONNECT_MS = 30_000;

/**
 * Calls `onEvents` with each batch of [name, data], which is empty for a comment, and `onProblem` with a sentence when the stream fails or
 * goes silent. Reconnects until `signal` aborts or a login is needed.
 */
export async function follow(url, signal, onEvents, onProblem) {
  while (!signal.aborted) {
    const error = await read(url, signal, onEvents, onProblem).then(() => new Error('The stream has ended'), error => error);
    if (signal.aborted) return;
    onProblem(problemOf(error));
    if (needsLogin(error)) return;
    await new Promise(resolve => setTimeout(resolve, RETRY_MS));
  }
}

async function read(url, signal, onEvents, onProblem) {
  const connection = new AbortController();
  let timers = [];
  const expectMore = () => {
    timers.forEach(clearTimeout);
    timers = [setTimeout(() => onProblem(noAnswer), SILENCE_MS), setTimeout(() => connection.abort(), RECONNECT_MS)];
  };
  try {
    expectMore();
    const response = await request(url, { signal: AbortSignal.any([signal, connection.signal]) });
    const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
    let rest = '';
    for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) {
      expectMore();
      const blocks = (rest + chunk.value).split('\n\n');
      rest = blocks.pop();
      const events = blocks.map(block => /^event: (\w+)\ndata: (.*)$/s.exec(block)).filter(Boolean);
      // A new connection starts with a `retry` line, and the page is not current until the snapshot follows.
      if (events.length === 0 && !blocks.some(block => block.startsWith(':'))) continue;
      // Outside this call, so that an error in a listener is not taken for a failed connection.
      queueMicrotask(() => onEvents(events.map(([, name, data]) => [name, JSON.parse(data)])));
    }
  } finally {
    timers.forEach(clearTimeout);
    connection.abort();
  }
}
