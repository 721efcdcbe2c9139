import { post, remove, upload } from './api.js';
import { byId, count, el, plural } from './dom.js';

const SENDERS = 4;
const NAMED_MAX = 5;

/** Uploads the files and folders from a drop or a dialog, one request per file. */
export function mountDrop(notify) {
  let limits, stored = new Map();
  const reports = new Map();
  const awaited = new Set(); // The dropped names whose outcome is not known yet.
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
      announce(sent);
      await (sent.length > 0 ? post(`/api/drops/${drop}/read`) : remove(`/api/drops/${drop}`));
    } catch (error) {
      row.remove();
      notify(error.message, true);
    }
  }

  /** Says which files are kept beside others of their name. */
  function announce(names) {
    const seen = new Set();
    const repeated = new Set(names.filter(name => seen.size === seen.add(name.toLowerCase()).size));
    const namesakes = Map.groupBy(stored.keys(), path => path.split('/').at(-1));
    const twins = names.filter(name => !stored.has(name)).flatMap(name => (namesakes.get(name.split('/').at(-1)) ?? [])
      .filter(path => path.endsWith(`/${name}`) || name.endsWith(`/${path}`)).map(path => `${name} and ${path}`));
    if (repeated.size > 0) notify(`Several files are named ${listed([...repeated])}. All are kept, with numbers.`);
    if (twins.length > 0) notify(`Both are kept and searched: ${listed(twins)}. Remove the older one if it is out of date.`);
    reports.forEach(({ notice }) => notice.remove());
    names.forEach(name => awaited.add(name));
  }

  /** Reports what became of the dropped files once the program has read them, because a replacement can fail. */
  function setSources(sources) {
    const { files = [], skipped = [] } = sources.find(source => source.id === 'dropped') ?? {};
    const read = files.filter(({ path, version, skippedBecause }) => awaited.has(path) && version !== ''
      && (version !== stored.get(path)?.version || skippedBecause !== stored.get(path)?.skippedBecause));
    const failed = new Set(skipped.flatMap(group => group.isFailure ? group.paths : []));
    const replaced = read.filter(file => file.passages > 0 && stored.has(file.path)).map(file => file.path);
    // Pictures and the like are expected in a folder.
    const unread = read.filter(file => file.skippedBecause && (failed.has(file.path) || !file.path.includes('/')));
    read.forEach(file => awaited.delete(file.path));
    stored = new Map(files.map(file => [file.path, file.version === '' ? stored.get(file.path) ?? file : file]));
    if (replaced.length > 0) report('replaced', replaced, items => notify(`Replaced the earlier ${listed(items)}.`));
    if (unread.length > 0) {
      report('unread', unread.map(file => `${file.path} (${file.skippedBecause})`), items => notify(`Not read: ${listed(items)}.`, true));
    }
  }

  /** Extends the notice of this kind that is still shown, so that a large drop has only one. */
  function report(kind, added, show) {
    const earlier = reports.get(kind);
    const items = [...new Set([...earlier?.notice.isConnected ? earlier.items : [], ...added])];
    earlier?.notice.remove();
    reports.set(kind, { items, notice: show(items) });
  }

  return { setLimits: value => { limits = value; }, setSources };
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
