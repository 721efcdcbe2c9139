// The official SDK on a port that speaks TLS, as its documentation has it.
import { test } from 'node:test';
import assert from 'node:assert/strict';
import { MilvusClient } from '@zilliz/milvus2-sdk-node';
import { address, ok, unique } from './client.mjs';

test('TLS with an authority of our own', async () => {
  // Node.js rejects an IP address as the server's name.
  const tls = { rootCertPath: process.env.MINIMILVUS_CA, serverName: 'localhost' };
  const client = new MilvusClient({ address, ssl: true, tls, timeout: 30_000, telemetry: { enabled: false } });
  await client.connectPromise;
  const name = unique('secure');
  ok(await client.createCollection({ collection_name: name, dimension: 2, metric_type: 'L2', consistency_level: 'Strong' }), 'create');
  ok(await client.insert({ collection_name: name, data: [{ id: 1, vector: [1, 0] }, { id: 2, vector: [0, 1] }] }), 'insert');
  const found = ok(await client.search({ collection_name: name, data: [0, 1], limit: 1 }), 'search');
  assert.deepEqual(found.results.map((row) => String(row.id)), ['2']);
  ok(await client.dropCollection({ collection_name: name }), 'drop');
  await client.closeConnection();
});
