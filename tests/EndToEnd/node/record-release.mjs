// Records the data of a release for StoredReleaseTests and StoredRequestTests: fills its server, kills it, and archives the folder with a
// backup, the rows that it acknowledged, and some requests with their answers.
//
//   node record-release.mjs CLUSTER_VERSION ARCHIVE COMMAND…     for example: 8 ../Releases/0.9.0.tar.br dotnet minimilvus.dll
//
// The cluster version says which features the release has. Pass 0 for 94889d5. If the archive's name starts with "bucket-", the server
// keeps everything in a MinIO that this script starts, and the archive has the objects instead of the folder and the backup.
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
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
const hasRequests = version >= 7;
const storesDuplicates = version < 8;
const isBucket = basename(archive).startsWith('bucket-');
const minio = { address: '127.0.0.1:18422', user: 'test-access', secret: 'test-secret' };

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

async function post(route, request, key) {
  const body = JSON.stringify(request);
  const response = await fetch(`${restUrl}/${route}`, { method: 'POST', body, headers: key ? { 'Idempotency-Key': key } : {} });

  // Kept as text, because a generated key may not fit a JavaScript number.
  const answer = await response.text();
  assert.equal(JSON.parse(answer).code, 0, answer);
  return { route, body, key, answer };
}

async function recordRequests() {
  const text = { fieldName: 'text', dataType: 'VarChar', elementTypeParams: { max_length: 99, enable_analyzer: true } };
  const fields = [{ fieldName: 'id', dataType: 'Int64', isPrimary: true }, { fieldName: 'terms', dataType: 'SparseFloatVector' }, text];
  const functions = [{ name: 'bm25', type: 'BM25', inputFieldNames: ['text'], outputFieldNames: ['terms'] }];
  await post('collections/create', {
    collectionName: 'keyed',
    schema: { autoID: true, enableDynamicField: true, fields, functions },
    indexParams: [{ fieldName: 'terms', metricType: 'BM25' }],
  });
  await post('collections/create', { collectionName: 'twice', dimension: 2 });

  const keyed = { collectionName: 'keyed' };
  const twice = { collectionName: 'twice' };
  const writes = [await post('entities/insert', { ...keyed, data: [{ text: 'Foxes hunt.', page: 1 }, { text: 'Straße' }] }, 'flushed')];
  await flush('keyed');
  writes.push(await post('entities/insert', { ...keyed, data: [{ text: 'Owls hunt at night.', page: 2 }] }, 'only in the log'));
  const pair = [{ id: 1, vector: [1, 2] }, { id: storesDuplicates ? 1 : 2, vector: [3, 4] }];
  writes.push(await post('entities/insert', { ...twice, data: pair }, 'pair'));

  const strong = { consistencyLevel: 'Strong' };
  const reads = [
    await post('entities/query', { ...keyed, ...strong, filter: 'id > 0', outputFields: ['text', 'page'] }),
    await post('entities/search', { ...keyed, ...strong, data: ['hunt', 'STRASSE'], outputFields: ['text'] }),
    await post('entities/query', { ...twice, ...strong, outputFields: ['count(*)'] }),
    await post('entities/get', { ...twice, ...strong, id: [1] }),
  ];
  return { writes, reads, token: await tokenOfBooks() };
}

async function tokenOfBooks() {
  const body = JSON.stringify({ collectionName: 'books', from: 'now' });
  const events = await fetch(`${restUrl}/subscriptions/subscribe`, { method: 'POST', body });
  let text = '';
  for await (const chunk of events.body.pipeThrough(new TextDecoderStream())) {
    text += chunk;
    if (text.includes('\n')) return JSON.parse(text.split('\n')[0]).token;
  }
}

async function startMinio() {
  const env = { ...process.env, MINIO_ROOT_USER: minio.user, MINIO_ROOT_PASSWORD: minio.secret, MINIO_BROWSER: 'off', MINIO_UPDATE: 'off' };
  const store = spawn('minio', ['server', 'minio', '--address', minio.address], { cwd: folder, env, stdio: 'ignore' });
  process.on('exit', () => store.kill('SIGKILL'));
  store.unref();
  execFileSync('curl', ['-sf', '--retry', '30', '--retry-all-errors', '--retry-delay', '1', `http://${minio.address}/minio/health/cluster`]);
  return [
    '--storageType', 'remote', '--minio.address', `http://${minio.address}`, '--minio.bucketName', 'release',
    '--minio.accessKeyId', minio.user, '--minio.secretAccessKey', minio.secret,
  ];
}

function downloadBucket() {
  const signed = ['-sf', '--aws-sigv4', 'aws:amz:us-east-1:s3', '--user', `${minio.user}:${minio.secret}`];
  const get = (path, ...options) => execFileSync('curl', [
    ...signed, '-H', 'x-amz-content-sha256: UNSIGNED-PAYLOAD', ...options, `http://${minio.address}/release/${path}`,
  ], { cwd: folder, encoding: 'utf8' });
  const listing = get('?list-type=2');
  assert.match(listing, /<IsTruncated>false</);
  for (const [, key] of listing.matchAll(/<Key>(.*?)<\/Key>/g)) {
    get(key, '--create-dirs', '--output', join('bucket', key));
  }
}

const run = ['run', '--data', 'data', '--grpc-port', '0', '--http-port', '0', ...isBucket ? await startMinio() : []];
const server = spawn(program, [...programArguments, ...run], { cwd: folder, stdio: ['ignore', 'pipe', 'ignore'] });
process.on('exit', () => server.kill('SIGKILL'));
const [readyLine] = await once(createInterface(server.stdout), 'line');
const address = readyLine.match(/gRPC (\S+),/)[1];
const restUrl = `http://${address}/v2/vectordb`;
const client = new MilvusClient({ address, logLevel: 'error', telemetry: { enabled: false } });

await fillBooks();
if (hasText) await fillNotes();
if (hasForks) await forkBooks();
await succeed(client.createAlias({ collection_name: 'books', alias: 'live' }));
if (hasUsers) await succeed(client.createUser({ username: 'alice', password: 'Secret-123' }));
const requests = hasRequests ? await recordRequests() : {};
await writeUnflushedRows();

if (!isBucket) {
  const backup = ['backup', hasDeploymentBackups ? '--all' : 'books', '--to', 'backup', '--data', 'data'];
  execFileSync(program, [...programArguments, ...backup], { cwd: folder });
}

server.kill('SIGKILL');
await once(server, 'exit');
await client.closeConnection();
if (isBucket) downloadBucket();

const rows = Object.entries(expected).map(([name, byKey]) => [name, [...byKey.values()].sort((a, b) => a.id - b.id)]);
writeFileSync(join(folder, 'rows.json'), JSON.stringify(Object.fromEntries(rows)));
writeFileSync(join(folder, 'requests.json'), JSON.stringify({ ...requests, killedAt: new Date() }));
const parts = [...isBucket ? ['bucket'] : ['backup', 'data'], 'requests.json', 'rows.json'];
const tar = execFileSync('tar', ['-c', '--sort=name', ...parts], { cwd: folder, maxBuffer: Infinity });
writeFileSync(archive, brotliCompressSync(tar, { params: { [constants.BROTLI_PARAM_LGWIN]: 24 } }));
rmSync(folder, { recursive: true });
