// Records the data of a release for StoredReleaseTests: fills its server, kills it, and archives the folder with a backup and the rows
// that it acknowledged.
//
//   node record-release.mjs CLUSTER_VERSION ARCHIVE COMMAND…     for example: 8 ../Releases/0.9.0.tar.br dotnet minimilvus.dll
//
// The cluster version says which features the release has. Pass 0 for 94889d5.
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as wait } from 'node:timers/promises';
import { brotliCompressSync, constants } from 'node:zlib';
import assert from 'node:assert/strict';
import { DataType, FunctionType, MilvusClient } from '@zilliz/milvus2-sdk-node';

const [version, archive, program, ...programArguments] = process.argv.slice(2);
const hasText = version >= 1;
const hasUsers = version >= 1;
const hasForks = version >= 2;
const hasDeploymentBackups = version >= 6;

// Today, a smaller segment gets no index files. The graphs of the first releases take more space per row.
const indexedRows = version >= 4 ? 1030 : 200;
const folder = mkdtempSync(join(tmpdir(), 'release-'));
const expected = {};

let seed = 1;
function vector() {
  return Array.from({ length: 16 }, () => {
    seed = (seed * 48271) % 2147483647;
    return (seed % 8) - 3;
  });
}

function book(id, edition = 1) {
  const values = vector();
  const price = id % 5 === 0 ? null : id / 4;
  return { id, graph: values, int8: values, lists: values, title: `Straße ${id}`, price, meta: { shelf: id % 7 }, edition };
}

function note(id) {
  const animal = ['fox', 'owl', 'heron', 'otter', 'lynx'][id % 5];
  return { id, text: `the ${animal} hunts at site${id}`, tags: [id % 3, id % 4], half: vector() };
}

function range(from, count) {
  return Array.from({ length: count }, (_, i) => from + i);
}

async function succeed(call) {
  const answer = await call;
  const status = answer.status ?? answer;
  assert.equal(status.error_code, 'Success', JSON.stringify(status));
  return answer;
}

async function write(method, collection_name, data, partition_name) {
  await succeed(client[method]({ collection_name, data: structuredClone(data), partition_name }));
  expected[collection_name] ??= new Map();
  data.forEach(row => expected[collection_name].set(row.id, row));
}

async function remove(collection_name, ids) {
  await succeed(client.delete({ collection_name, filter: `id in [${ids}]` }));
  ids.forEach(id => expected[collection_name].delete(id));
}

async function flush(collection_name) {
  await succeed(client.flushSync({ collection_names: [collection_name] }));
}

async function waitForIndexes(collection_name) {
  for (let attempt = 0; attempt < 600; attempt++) {
    const { index_descriptions } = await succeed(client.describeIndex({ collection_name }));
    if (index_descriptions.every(index => index.state === 'Finished' && index.indexed_rows > 0)) return;
    await wait(100);
  }

  assert.fail(`the indexes of ${collection_name} were not built`);
}

async function fillBooks() {
  await succeed(client.createCollection({
    collection_name: 'books',
    enable_dynamic_field: true,
    fields: [
      { name: 'id', data_type: DataType.Int64, is_primary_key: true },
      ...['graph', 'int8', 'lists'].map(name => ({ name, data_type: DataType.FloatVector, dim: 16 })),
      { name: 'title', data_type: DataType.VarChar, max_length: 40 },
      { name: 'price', data_type: DataType.Double, nullable: true },
      { name: 'meta', data_type: DataType.JSON },
    ],
    index_params: [
      { field_name: 'graph', index_type: 'HNSW', metric_type: 'L2', params: { M: 8 } },
      { field_name: 'int8', index_type: 'HNSW_SQ', metric_type: 'L2', params: { M: 8 } },
      { field_name: 'lists', index_type: 'IVF_FLAT', metric_type: 'L2', params: { nlist: 8 } },
    ],
  }));
  await succeed(client.createPartition({ collection_name: 'books', partition_name: 'rare' }));
  await succeed(client.loadCollectionSync({ collection_name: 'books' }));
  await write('insert', 'books', range(0, indexedRows).map(id => book(id)));
  await flush('books');
  await waitForIndexes('books');

  // A small segment and a delete file.
  await write('insert', 'books', range(2000, 10).map(id => book(id)), 'rare');
  await remove('books', [0, 7, 199]);
  await flush('books');
}

async function fillNotes() {
  await succeed(client.createCollection({
    collection_name: 'notes',
    num_shards: 1,
    fields: [
      { name: 'id', data_type: DataType.Int64, is_primary_key: true },
      { name: 'text', data_type: DataType.VarChar, max_length: 99, enable_analyzer: true, enable_match: true },
      { name: 'terms', data_type: DataType.SparseFloatVector },
      { name: 'tags', data_type: DataType.Array, element_type: DataType.Int32, max_capacity: 2 },
      { name: 'half', data_type: DataType.Float16Vector, dim: 16 },
    ],
    functions: [{ name: 'bm25', type: FunctionType.BM25, input_field_names: ['text'], output_field_names: ['terms'], params: {} }],
    index_params: [
      { field_name: 'terms', index_type: 'SPARSE_INVERTED_INDEX', metric_type: 'BM25' },
      { field_name: 'half', index_type: 'FLAT', metric_type: 'L2' },
    ],
  }));
  await succeed(client.loadCollectionSync({ collection_name: 'notes' }));
  await write('insert', 'notes', range(0, indexedRows).map(note));
  await flush('notes');
  await waitForIndexes('notes');
}

async function forkBooks() {
  await succeed(client.createSnapshot({ collection_name: 'books', snapshot_name: 'monday' }));
  await succeed(client.restoreSnapshot({ snapshot_name: 'monday', source_collection_name: 'books', target_collection_name: 'fork' }));
  await succeed(client.loadCollectionSync({ collection_name: 'fork' }));
  expected.fork = new Map(expected.books);
}

async function writeUnflushedRows() {
  await write('insert', 'books', range(3000, 20).map(id => book(id)));
  await write('upsert', 'books', [book(1, 2), book(3001, 2)]);
  await remove('books', [8, 2003, 3002]);
  if (hasText) {
    await write('insert', 'notes', range(3000, 20).map(note));
    await remove('notes', [9, 3003]);
  }
}

const run = ['run', '--data', 'data', '--grpc-port', '0', '--http-port', '0'];
const server = spawn(program, [...programArguments, ...run], { cwd: folder, stdio: ['ignore', 'pipe', 'ignore'] });
process.on('exit', () => server.kill('SIGKILL'));
const [readyLine] = await once(createInterface(server.stdout), 'line');
const client = new MilvusClient({ address: readyLine.match(/gRPC (\S+),/)[1], logLevel: 'error', telemetry: { enabled: false } });

await fillBooks();
if (hasText) await fillNotes();
if (hasForks) await forkBooks();
await succeed(client.createAlias({ collection_name: 'books', alias: 'live' }));
if (hasUsers) await succeed(client.createUser({ username: 'alice', password: 'Secret-123' }));
await writeUnflushedRows();

const backup = ['backup', hasDeploymentBackups ? '--all' : 'books', '--to', 'backup', '--data', 'data'];
execFileSync(program, [...programArguments, ...backup], { cwd: folder });
server.kill('SIGKILL');
await once(server, 'exit');
await client.closeConnection();

const rows = Object.entries(expected).map(([name, byKey]) => [name, [...byKey.values()].sort((a, b) => a.id - b.id)]);
writeFileSync(join(folder, 'rows.json'), JSON.stringify(Object.fromEntries(rows)));
const tar = execFileSync('tar', ['-c', '--sort=name', 'backup', 'data', 'rows.json'], { cwd: folder, maxBuffer: Infinity });
writeFileSync(archive, brotliCompressSync(tar, { params: { [constants.BROTLI_PARAM_LGWIN]: 24 } }));
rmSync(folder, { recursive: true });
