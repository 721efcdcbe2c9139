// The queue consumer of docs/keep-in-sync.md, which quotes this file. Several workers get its events shuffled and repeated.
import { after, before, test } from 'node:test';
import assert from 'node:assert/strict';
import { DataType } from '@zilliz/milvus2-sdk-node';
import { address, assertNoRetries, connect, ok, random, unique } from './client.mjs';

const collection_name = unique('tickets');
const embed = (text) => [text.length, 1];
let client;

before(async () => {
  client = await connect();
  const fields = [
    { name: 'id', data_type: DataType.VarChar, max_length: 64, is_primary_key: true },
    { name: 'ticket', data_type: DataType.Int64 },
    { name: 'version', data_type: DataType.Int64 },
    { name: 'text', data_type: DataType.VarChar, max_length: 1000 },
    { name: 'vector', data_type: DataType.FloatVector, dim: 2 },
  ];
  ok(await client.createCollection({
    collection_name, fields,
    properties: { 'minimilvus.document_field': 'ticket', 'minimilvus.version_field': 'version' },
  }), 'create');
  ok(await client.createIndex({ collection_name, field_name: 'vector', index_type: 'AUTOINDEX', metric_type: 'L2' }), 'index');
  ok(await client.loadCollectionSync({ collection_name }), 'load');
});

after(async () => {
  await client.dropCollection({ collection_name });
  await client.closeConnection();
});

async function onChanged({ ticket, version, passages }) {
  const data = passages.map((text, i) => ({ id: `${ticket}#${i}`, ticket, version, text, vector: embed(text) }));
  const { status } = await client.upsert({ collection_name, data });
  if (status.code !== 0) throw new Error(status.reason);
  return Number(status.extra_info.skip_count);
}

async function onDeleted({ ticket, version }) {
  const body = JSON.stringify({ collectionName: collection_name, filter: `ticket == ${ticket}`, version });
  const reply = await (await fetch(`http://${address}/v2/vectordb/entities/delete`, { method: 'POST', body })).json();
  if (reply.code !== 0) throw new Error(reply.message);
}

async function stored(filter) {
  const query = { collection_name, filter, output_fields: ['id', 'text'], consistency_level: 'Strong' };
  return ok(await client.query(query), 'query').data.map((row) => `${row.id} ${row.text}`).sort();
}

test('a late version is skipped, and counted', async () => {
  assert.equal(await onChanged({ ticket: 0, version: 5, passages: ['new'] }), 0);
  assert.equal(await onChanged({ ticket: 0, version: 4, passages: ['old', 'older'] }), 2);
  assert.deepEqual(await stored('ticket == 0'), ['0#0 new']);
  assertNoRetries();
});

test('four workers leave the last version of each ticket, whatever the order of the events', async () => {
  const next = random(20270110);
  const events = [];
  const expected = [];
  for (let ticket = 1; ticket <= 30; ticket++) {
    for (let version = 1; version <= 4; version++) {
      const passages = Array.from({ length: 1 + Math.floor(next() * 5) }, (_, i) => `passage ${i} of version ${version}`);
      events.push(next() < 0.2 ? { ticket, version } : { ticket, version, passages });
    }
    expected.push(...(events.at(-1).passages ?? []).map((text, i) => `${ticket}#${i} ${text}`));
  }

  const deliveries = [...events, ...events.filter(() => next() < 0.3)];
  const queue = deliveries.map((event) => ({ event, place: next() })).sort((a, b) => a.place - b.place).values();
  const work = async () => {
    for (const { event } of queue) await (event.passages ? onChanged(event) : onDeleted(event));
  };
  await Promise.all([work(), work(), work(), work()]);

  assert.deepEqual(await stored('ticket > 0'), expected.sort());
  assertNoRetries();
});
