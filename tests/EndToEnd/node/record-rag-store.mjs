// Records the store of a release's RAG application for RagUpgradeTests: adds a sentence and three files, kills it, and archives its folder.
//
//   node record-rag-store.mjs ../Releases/rag-COMMIT.tar.br MiniMilvus.Rag.dll
//
// Delete the folder "documentation" beside the assembly first, or the archive also holds the indexed manual.
import { execFileSync, spawn } from 'node:child_process';
import { hash } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { json } from 'node:stream/consumers';
import { setTimeout as wait } from 'node:timers/promises';
import { brotliCompressSync } from 'node:zlib';
import assert from 'node:assert/strict';

const [archive, assembly] = process.argv.slice(2);
const pagePort = 18_421;
const folder = mkdtempSync(join(tmpdir(), 'release-'));

// The same model as in the test.
const model = createServer(async (request, response) => {
  if (!request.url.endsWith('/embeddings')) {
    response.writeHead(404).end();
    return;
  }

  const { input } = await json(request);
  const data = input.map((text, index) => ({ index, embedding: [...hash('sha256', text, 'buffer')].map(value => value - 127.5) }));
  response.setHeader('Content-Type', 'application/json').end(JSON.stringify({ data }));
});
await once(model.listen(0, '127.0.0.1'), 'listening');

const modelUrl = `http://127.0.0.1:${model.address().port}/v1/`;
const options = ['--data', 'store', '--port', `${pagePort}`, '--server-port', '0', '--embeddings-url', modelUrl];
const sample = spawn('dotnet', [assembly, ...options], { cwd: folder, detached: true, stdio: ['pipe', 'pipe', 'inherit'] });
const kill = () => process.kill(-sample.pid, 'SIGKILL');
process.on('uncaughtExceptionMonitor', kill);

for await (const line of createInterface(sample.stdout)) {
  if (line.includes('Ask a question')) break;
}

async function post(route, body, type = 'application/json') {
  const response = await fetch(`http://127.0.0.1:${pagePort}/api/${route}`, { method: 'POST', body, headers: { 'Content-Type': type } });
  const text = await response.text();
  assert.ok(response.ok, `${route}: ${text}`);
  return text;
}

await post('notes', JSON.stringify({ text: 'The spare key hangs behind the barometer.' }));
const drop = await post('drops');
await post(`drops/${drop}/files?name=boat.md`, 'The boat is moored at pier four.', 'text/plain');
await post(`drops/${drop}/files?name=culture.html`, '<p>The culture holds 10<sup>5</sup> cells.</p>', 'text/plain');
const tabs = '<style>.tab{display:none}</style><p>Prices</p><p class=tab>A day costs 4 euros.</p>';
await post(`drops/${drop}/files?name=tabs.html`, tabs, 'text/plain');
await post(`drops/${drop}/read`);

// Vectors are stored in the background. The test fails if one is missing.
await wait(5000);
kill();
await once(sample, 'exit');
model.close();

writeFileSync(archive, brotliCompressSync(execFileSync('tar', ['-c', '--sort=name', 'store'], { cwd: folder, maxBuffer: Infinity })));
rmSync(folder, { recursive: true });
