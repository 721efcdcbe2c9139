import { post, remove, upload } from './api.js';
import { byId, count, el, plural } from './dom.js';

const SENDERS = 4;
const NAMED_MAX = 5;

/** Uploads the files and folders from a drop or a dialog, one request per file. */
export function mountDrop(notify) {
  let limits, notice, stored = new Set();
  const jobs = byId('jobs');

  for (const [button, input] of [['choose-files', 'files'], ['choose-folder', 'folder']]) {
    byId(button).addEventListener('click', () => byId(input).click());
    byId(input).addEventListener('change', event => {
      const chosen = [...event.target.files].map(file => ({ file, name: file.webkitRelativePath || file.name }));
      event.target.value = '';
      send(chosen);
    });
  }

  byId('first-files').addEventListener('click', () => byId('files').click());

  let depth = 0; // dragenter and dragleave fire for every nested element
  const dragging = by => {
    depth = by === 0 ? 0 : Math.max(0, depth + by);
    document.body.classList.toggle('dragging', depth > 0);
  };
  const hasFiles = event => event.dataTransfer?.types.includes('Files');
  addEventListener('dragenter', event => hasFiles(event) && dragging(1));
  addEventListener('dragleave', event => hasFiles(event) && dragging(-1));
  addEventListener('dragover', event => hasFiles(event) && event.preventDefault());
  addEventListener('drop', async event => {
    if (!hasFiles(event)) return;
    event.preventDefault();
    dragging(0);
    // The browser discards the items at this handler's first await.
    const entries = [...event.dataTransfer.items].map(item => item.webkitGetAsEntry?.() ?? item.getAsFile()).filter(Boolean);
    const found = [];
    for (const entry of entries) await walk(entry, found);
    send(found);
  });

  async function send(found) {
    const isHidden = name => name.split('/').some(part => part.startsWith('.'));
    const chosen = found.filter(({ name }) => !isHidden(name));
    const leftOut = [];
    const fitting = chosen.filter(({ file, name }) =>
      file.size <= limits.fileBytesMax || !leftOut.push(`${name}: larger than ${count(limits.fileBytesMax / 2 ** 20)} MB`));
    const bytes = fitting.reduce((sum, { file }) => sum + file.size, 0);
    if (fitting.length > limits.dropFilesMax || bytes > limits.dropBytesMax) {
      notify(`Upload too large: at most ${count(limits.dropFilesMax)} files and ${count(limits.dropBytesMax / 2 ** 30)} GB. Drop fewer files.`, true);
      return;
    }
    if (fitting.length > 0) await transfer(fitting, leftOut);
    if (leftOut.length > 0) {
      notify(`Skipped: ${listed(leftOut)}.`, true);
    } else if (chosen.length === 0) {
      notify('No files were found.', true);
    }
  }

  async function transfer(files, leftOut) {
    const bar = el('progress', { max: files.length, value: 0, 'aria-label': 'Files uploaded' });
    const row = el('li', {}, `Uploading ${plural(files.length, 'file')}`, bar);
    jobs.append(row);
    try {
      const drop = await post('/api/drops');
      const sent = [];
      let next = 0;
      const sender = async () => {
        while (next < files.length) {
          const { file, name } = files[next++];
          try {
            await upload(`/api/drops/${drop}/files?name=${encodeURIComponent(name)}`, file);
            sent.push(name);
          } catch (error) {
            leftOut.push(`${name}: ${error.message}`);
          }
          bar.value++;
        }
      };
      await Promise.all(Array.from({ length: SENDERS }, sender));
      row.remove(); // The indexing job replaces this row, and its event may arrive before the reply below.
      const message = outcome(sent);
      await (sent.length > 0 ? post(`/api/drops/${drop}/read`) : remove(`/api/drops/${drop}`));
      notice?.remove();
      if (message) notice = notify(message);
    } catch (error) {
      row.remove();
      notify(error.message, true);
    }
  }

  function outcome(names) {
    const seen = new Set();
    const repeated = new Set(names.filter(name => seen.size === seen.add(name.toLowerCase()).size));
    const replaced = [...new Set(names)].filter(name => stored.has(name));
    return [replaced.length > 0 && `Replaced the earlier ${listed(replaced)}.`,
      repeated.size > 0 && `Several files are named ${listed([...repeated])}. All are kept, with numbers.`].filter(Boolean).join(' ');
  }

  return {
    setLimits: value => { limits = value; },
    setSources: sources => { stored = new Set(sources.find(source => source.id === 'dropped')?.files.map(file => file.path)); },
  };
}

const listed = items =>
  items.slice(0, NAMED_MAX).join('; ') + (items.length > NAMED_MAX ? ` and ${count(items.length - NAMED_MAX)} more` : '');

async function walk(entry, found) {
  if (entry instanceof File) {
    found.push({ file: entry, name: entry.name });
  } else if (entry.isFile) {
    const file = await new Promise((resolve, reject) => entry.file(resolve, reject)).catch(() => null);
    if (file) found.push({ file, name: entry.fullPath.replace(/^\//, '') });
  } else if (entry.isDirectory && !entry.name.startsWith('.')) {
    const reader = entry.createReader();
    // readEntries returns batches, and an empty one at the end.
    for (let some; (some = await new Promise(resolve => reader.readEntries(resolve, () => resolve([])))).length > 0;) {
      for (const child of some) await walk(child, found);
    }
  }
}
