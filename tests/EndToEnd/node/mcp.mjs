// The RAG sample through the official MCP client. Run by tests/Rag.Tests/McpTests.cs in an empty folder:
// node mcp.mjs SCENARIO SERVER_PORT PAGE_PORT COMMAND...
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import http from 'node:http';
import path from 'node:path';
import { json } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { Client, StreamableHTTPClientTransport } from '@modelcontextprotocol/client';
import { StdioClientTransport } from '@modelcontextprotocol/client/stdio';

const [scenario, serverPort, pagePort, command, ...commandArguments] = process.argv.slice(2);
const page = `http://127.0.0.1:${pagePort}`;
const protocolErrors = [];
const embedded = [];
let held = { text: null };

// An embedding model that hashes words, and that can be paused at a text.
const model = http.createServer(async (request, response) => {
  const { input } = await json(request);
  embedded.push(...input);
  if (held.text && input.some(text => text.includes(held.text))) await held.released;
  const data = input.map((text, index) => {
    const vector = new Float32Array(64).fill(0.01);
    for (const word of text.toLowerCase().match(/\w+/g) ?? []) vector[[...word].reduce((h, c) => (h * 31 + c.charCodeAt(0)) % 61, 0)]++;
    return { object: 'embedding', index, embedding: Buffer.from(vector.buffer).toString('base64') };
  });
  response.setHeader('content-type', 'application/json').end(JSON.stringify({ object: 'list', model: 'words', data }));
}).listen(0, '127.0.0.1');
await once(model, 'listening');

const env = { ...process.env, RAG_API_KEY: '', HOME: path.resolve('home'), XDG_DATA_HOME: path.resolve('home/share') };
const common = [...commandArguments, '--server-port', serverPort, '--port', pagePort];
if (scenario !== 'installed') common.push('--data', path.resolve('data'), '--embeddings-url', `http://127.0.0.1:${model.address().port}`);

function hold(text) {
  let release;
  held = { text, released: new Promise(resolve => release = resolve) };
  return release;
}

function write(file, text) {
  fs.mkdirSync(path.dirname(file), { recursive: true });
  fs.writeFileSync(file, text);
  return path.resolve(file);
}

async function connect(transport) {
  const client = new Client({ name: 'test', version: '1' });
  await client.connect(transport);
  return client;
}

function agent(args, cwd) {
  const transport = new StdioClientTransport({ command, args: [...common, '--mcp', ...args], env, cwd });
  transport.onerror = error => protocolErrors.push(error);
  return connect(transport);
}

const run = (...args) => promisify(execFile)(command, [...common, ...args], { env });

async function call(client, name, args = {}) {
  const result = await client.callTool({ name, arguments: args });
  if (result.isError && /not ready/.test(result.content[0].text)) return call(client, name, args);
  assert.ok(!result.isError, result.content[0].text);
  assert.deepEqual(JSON.parse(result.content[0].text), result.structuredContent);
  return result.structuredContent;
}

async function until(condition) {
  console.log(`waiting for ${condition}`);
  while (!await condition()) await sleep(200);
}

const hits = async (client, query) => (await call(client, 'search', { query })).passages.filter(p => p.text.includes(query));
const found = (client, query) => until(async () => (await hits(client, query)).length > 0);
const complete = client => until(async () => (await call(client, 'status')).indexingComplete);
const sources = async client => (await call(client, 'status')).sources.map(s => s.name).sort();

async function killOwner(agents) {
  const { indexerProcess } = await call(agents[0], 'status');
  const [owner] = agents.splice(agents.findIndex(a => a.transport.pid === indexerProcess), 1);
  assert.equal(owner.transport.pid, indexerProcess);
  await new Promise(resolve => { owner.onclose = resolve; process.kill(indexerProcess, 'SIGKILL'); });
}

async function checkTools(client, file) {
  const { tools } = await client.listTools();
  assert.deepEqual(tools.map(t => [t.name, t.annotations.readOnlyHint]).sort(), ['list', 'read', 'search', 'status'].map(n => [n, true]));
  assert.deepEqual((await call(client, 'list', { path: 'b*.md' })).files.map(f => f.file), [file]);
  const [hit] = await hits(client, 'pier four');
  assert.deepEqual([hit.file, hit.line], [file, 1]);
  assert.equal((await call(client, 'read', { file, offset: hit.offset, before: 0, after: hit.text.length })).text, hit.text);
  const { text } = await call(client, 'read', { file });
  const head = await call(client, 'read', { file, after: text.indexOf('🚤') + 1 });
  assert.equal(head.text + (await call(client, 'read', { file, offset: head.nextOffset, before: 0 })).text, text);
  assert.deepEqual(await hits(client, 'swordfish'), []);
  const unindexed = ['outside.md', 'boats/../outside.md', 'boats/.secret.md', 'boats/ignored.md', 'boats/deploy.txt'];
  for (const [name, args, message] of [
    ...unindexed.map(name => ['read', { file: `${process.cwd()}/${name}` }, /not an indexed file/]),
    ['read', { file, offset: -1 }, /offset must be/], ['read', { file, after: 2 ** 31 - 1 }, /before and after/],
    ['search', { query: ' ' }, /not blank/], ['search', { query: 'boat', limit: 0 }, /limit/], ['search', {}, /query is required/],
    ['search', { query: 'boat', folder: 'x' }, /no argument "folder".*path\?: string/], ['list', { limit: 'all' }, /type integer/],
  ]) {
    const result = await client.callTool({ name, arguments: args });
    assert.ok(result.isError, JSON.stringify(args));
    assert.match(result.content[0].text, message);
  }
}

async function checkOrigins() {
  for (const [extra, status] of [[{ origin: page }, 200], [{ origin: 'http://other.test' }, 403], [{ host: 'other.test' }, 403]]) {
    const headers = { 'content-type': 'application/json', accept: 'application/json, text/event-stream', ...extra };
    const request = http.request(`${page}/mcp`, { method: 'POST', headers }).end('{"jsonrpc":"2.0","id":1,"method":"tools/list"}');
    assert.equal((await once(request, 'response'))[0].resume().statusCode, status);
  }
}

// Only root can run a client under another account.
async function checkAccounts() {
  if (process.platform !== 'linux' || process.getuid() !== 0) return;
  for (const url of [page, `http://127.0.0.1:${serverPort}`]) {
    const get = `http.get('${url}', (reply) => process.exit(reply.statusCode === 403 ? 7 : 0))`;
    await promisify(execFile)(process.execPath, ['-e', get]);
    await assert.rejects(promisify(execFile)(process.execPath, ['-e', `process.setuid('nobody'); ${get}`]), { code: 7 });
  }
}

const boat = write('boats/boat.md', '# Boat\n\nThe boat 🚤 is moored at pier four.\n');
write('cats/cat.md', 'The cat sleeps in the attic.\n');
const scenarios = {
  async shared() {
    for (const file of ['outside.md', 'boats/.secret.md', 'boats/ignored.md']) write(file, 'The password is swordfish.\n');
    write('boats/.gitignore', 'ignored.md\n');
    write('boats/deploy.txt', `-----BEGIN PRIVATE KEY-----\n${'swordfish'.repeat(7)}\n-----END PRIVATE KEY-----\n`);

    // Both agents initialize while the model cannot even be opened, and search while indexing is stuck.
    const open = hold('dimension');
    const agents = await Promise.all([agent(['--documents', 'boats']), agent(['--documents', '.'], 'cats')]);
    const index = hold('moored');
    open();
    assert.equal((await call(agents[0], 'search', { query: 'boat' })).indexingComplete, false);
    index();
    await Promise.all(agents.map(complete));
    const web = await connect(new StreamableHTTPClientTransport(new URL(`${page}/mcp`)));
    const webCats = await connect(new StreamableHTTPClientTransport(new URL(`${page}/mcp?documents=~/../cats`)));
    for (const client of [agents[0], web]) await checkTools(client, boat);
    for (const client of [agents[1], webCats]) {
      assert.deepEqual([await sources(client), await hits(client, 'pier four')], [['cats'], []]);
      assert.ok((await client.callTool({ name: 'read', arguments: { file: boat } })).isError);
    }
    await assert.rejects(connect(new StreamableHTTPClientTransport(new URL(`${page}/mcp?document=cats`))), /documents=PATH/);
    await checkOrigins();
    assert.ok((await agents[0].listTools()).tools.every(t => t.description.includes(path.dirname(boat))));
    await checkAccounts();

    write('dog.md', 'The dog sleeps in the barn.\n');
    assert.match((await run('--documents', 'dog.md', '--ask', 'Where does the dog sleep?')).stdout, /in the barn/);
    const { stdout, stderr } = await run('--documents', 'dog.md', '--remove', 'boats', '--remove', 'cats', '--ask', 'Where is the boat?');
    assert.doesNotMatch(stdout, /pier four/);
    assert.match(stderr, /boats is in use.*cats is in use/s);
    assert.equal((await hits(web, 'barn'))[0].file, path.resolve('dog.md'));

    await assert.rejects(run('--mcp', '--documents', 'typo'), /no file or folder/);

    embedded.length = 0;
    const [boats] = agents;
    await killOwner(agents);
    await complete(agents[0]);
    await complete(web);
    assert.deepEqual(await sources(agents[0]), [agents[0] === boats ? 'boats' : 'cats']);
    assert.deepEqual(await sources(web), ['boats', 'cats', 'dog.md']);
    assert.deepEqual(embedded.filter(text => /moored|attic|barn/.test(text)), []);
    write(boat, 'The boat is moored at pier nine.\n');
    write('cats/cat.md', 'The cat sleeps in the cellar.\n');
    await Promise.all([found(web, 'pier nine'), found(webCats, 'cellar')]);

    // The client skips lines that are not JSON, and kills a server that outlives its input, so check both without it.
    const raw = run('--mcp');
    raw.child.stdin.write('{"jsonrpc":"2.0","id":1,"method":"ping"}\n');
    await once(raw.child.stdout, 'data');
    raw.child.stdin.end();
    assert.equal(JSON.parse((await raw).stdout).id, 1);
    return [web, webCats, ...agents];
  },

  async failovers() {
    const asked = run('--documents', 'cats', '--ask', 'Where does the cat sleep?');
    await once(model, 'request');
    const agents = await Promise.all([1, 2, 3].map(() => agent(['--documents', 'boats'])));
    assert.match((await asked).stdout, /attic/);
    await complete(agents[0]);
    await assert.rejects(run('--refit', '--ask', 'Why?'), /is using this store/);
    await assert.rejects(run('--mcp', '--unknown'), { stdout: '' });
    const other = await agent(['--documents', 'cats', '--collection', 'other', '--no-page']);
    await complete(other);

    process.kill((await call(agents[0], 'status')).serverProcess, 'SIGKILL');
    await found(agents[1], 'pier four');
    while (agents.length > 1) {
      await killOwner(agents);
      write(boat, `The boat is moored at pier ${agents.length}.\n`);
      await Promise.all(agents.map(a => found(a, `pier ${agents.length}`)));
    }
    await agents[0].close();
    await found(other, 'attic');
    assert.deepEqual(await sources(other), ['cats']);
    return [other];
  },

  async separate() {
    common.splice(common.indexOf('--data'), 2);
    const [boats, cats] = await Promise.all(['boats', 'cats'].map(name => agent(['--documents', name, '--data', `~/${name}`])));
    await Promise.all([found(boats, 'pier four'), found(cats, 'attic')]);
    for (const name of ['boats', 'cats']) assert.ok(fs.existsSync(`home/${name}/server/meta`));
    await boats.close();
    await found(cats, 'attic');

    // A killed assistant releases its folder.
    const guest = await agent(['--documents', 'boats', '--data', '~/cats']);
    await found(guest, 'pier four');
    process.kill(guest.transport.pid, 'SIGKILL');
    await until(async () => /Removed/.test((await run('--data', '~/cats', '--remove', 'boats', '--ask', 'Why?')).stdout));
    return [cats];
  },

  async installed() {
    assert.match((await run('--documents', 'boats', '--ask', 'Where is the boat?')).stdout, /pier four/);
    assert.ok(fs.readdirSync('home', { recursive: true }).some(name => name.endsWith('minimilvus-rag/server')));
    assert.ok(!fs.existsSync('data'));
    const client = await agent([], 'cats');
    await checkTools(client, boat);
    assert.match(await (await fetch(page)).text(), /<title>/);
    fs.mkdirSync('data/rag/server', { recursive: true });
    assert.ok((await run('--help')).stdout.includes(path.resolve('data/rag')));
    return [client];
  },
};

const clients = await scenarios[scenario]();
const { serverProcess } = await call(clients[0], 'status');
for (const client of clients) await client.close();
await until(() => fs.promises.readFile(`/proc/${serverProcess}/cmdline`, 'utf8').then(text => !text, () => true));
assert.deepEqual(protocolErrors, []);
model.close();
