import { follow } from './api.js';
import { byId, el } from './dom.js';
import { mountDrop } from './drop.js';
import { mountLog } from './log.js';
import { mountReader } from './reader.js';
import { mountServer } from './server.js';
import { mountSources } from './sources.js';
import { mountTalk } from './talk.js';
import { mountUpdates } from './updates.js';
import { snapshot } from './versions.js';

function notify(message, isBad = false) {
  const notice = el('div', {}, el('span', { class: isBad ? 'bad' : null }, message),
    el('button', { class: 'link', type: 'button', onclick: () => notice.remove() }, 'Dismiss'));
  return byId('notices').appendChild(notice);
}

const log = mountLog();
const reader = mountReader(notify);
const open = (...place) => {
  log.close();
  return reader.open(...place);
};
const talk = mountTalk({ open, log });
const server = mountServer(talk);
const sources = mountSources({ open, notify });
const drop = mountDrop(notify);
const showUpdates = mountUpdates();
let library;

follow({
  limits: drop.setLimits,
  model: command => { [byId('model').hidden, byId('model').lastChild.textContent] = [!command, command]; },
  server: server.showServer,
  jobs: sources.showJobs,
  updates: value => {
    showUpdates(value);
    server.countPassages(); // A removed file leaves the list before its passages are deleted.
  },
  library: value => {
    library = snapshot(value, library);
    document.body.classList.toggle('indexing', value.isIndexing);
    sources.showSources(value.sources);
    drop.setSources(value.sources);
    server.countPassages();
    talk.suggest(value.sources);
    talk.setLibrary(library);
    reader.setLibrary(library);
  },
}, server.lost);
