// Calls that used to succeed with a wrong answer: the right one, or a refusal that the SDK shows.
import { after, afterEach, before, test } from 'node:test';
import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { DataType, FunctionType } from '@zilliz/milvus2-sdk-node';
import { assertNoRetries, connect, eventually, ok, unique } from './client.mjs';

let client;
const made = [];
const Id = { name: 'id', data_type: DataType.Int64, is_primary_key: true };
const V = { name: 'v', data_type: DataType.FloatVector, dim: 2 };

async function make(fields, data, more = {}) {
  const name = unique('answers') + made.length;
  made.push(name);
  ok(await client.createCollection({ collection_name: name, consistency_level: 'Strong', fields: [Id, V, ...fields], ...more }), 'create');
  ok(await client.createIndex({ collection_name: name, field_name: 'v', index_type: 'AUTOINDEX', metric_type: 'L2' }), 'index');
  ok(await client.loadCollectionSync({ collection_name: name }), 'load');
  if (data.length) ok(await client.insert({ collection_name: name, data }), 'insert');
  return name;
}

const ids = async (collection_name, filter, more = {}) =>
  ok(await client.query({ collection_name, filter, output_fields: ['id'], limit: 1000, ...more }), filter).data.map((row) => Number(row.id));
const refused = (answer, code, word) => {
  const status = answer.status ?? answer;
  assert.equal(status.code, code, status.reason);
  assert.notEqual(status.error_code, 'Success');
  assert.match(status.reason, word);
};

before(async () => { client = await connect(); });
afterEach(assertNoRetries);
after(async () => {
  for (const collection_name of made) await client.dropCollection({ collection_name });
  await client.closeConnection();
});

test('rows end with collection.ttl.seconds, and a life that is no number is refused', async () => {
  for (const [life, word] of [['soon', /valid positive integer/], [-7, /out of range/]]) {
    const answer = await client.createCollection({ collection_name: unique('ttl'), fields: [Id, V], properties: { 'collection.ttl.seconds': life } }).catch((status) => status);
    refused(answer, 1100, word);
  }

  const name = await make([], [{ id: 1, v: [1, 0] }], { properties: { 'collection.ttl.seconds': 2 } });
  refused(await client.alterCollectionProperties({ collection_name: name, properties: { 'collection.ttl.seconds': 'never' } }), 1100, /valid positive integer/);
  await eventually('the end of a row', async () => (await ids(name, 'id > 0')).length === 0);
  assert.deepEqual(await ids(name, 'id in [1]'), []);
  assert.equal(Number((await client.count({ collection_name: name })).data), 0);
  assert.deepEqual(ok(await client.search({ collection_name: name, data: [1, 0], limit: 5 }), 'search').results, []);
  ok(await client.alterCollectionProperties({ collection_name: name, properties: { 'collection.ttl.seconds': 3600 } }), 'alter');
  ok(await client.insert({ collection_name: name, data: [{ id: 2, v: [2, 0] }] }), 'insert');
  assert.deepEqual(await ids(name, 'id > 1'), [2]);
});

test('a search iterator has every row once, also among equal distances', async () => {
  const name = await make([], Array.from({ length: 100 }, (_, id) => ({ id, v: [id % 10, 0] })));
  for (const [batchSize, limit] of [[15, undefined], [5, 20], [200, undefined]]) {
    const seen = [];
    for await (const page of await client.searchIterator({ collection_name: name, data: [0, 0], batchSize, limit, output_fields: ['id'] })) seen.push(...page.map((row) => Number(row.id)));
    const nearest = Array.from({ length: 100 }, (_, id) => id).sort((a, b) => (a % 10) - (b % 10) || a - b);
    assert.deepEqual(seen, nearest.slice(0, limit ?? 100));
  }
});

test('one hit a group, in a search and in a hybrid one', async () => {
  const name = await make([{ name: 'doc', data_type: DataType.VarChar, max_length: 9 }], Array.from({ length: 90 }, (_, id) => ({ id, v: [id, 0], doc: id < 80 ? 'a' : id < 85 ? 'b' : 'c' })));
  const found = async (more) => ok(await client.search({ collection_name: name, output_fields: ['id', 'doc'], limit: 3, group_by_field: 'doc', ...more }), 'search').results.map((row) => Number(row.id));
  assert.deepEqual(await found({ data: [0, 0] }), [0, 80, 85]);
  assert.deepEqual(await found({ data: [0, 0], group_size: 2, strict_group_size: true }), [0, 1, 80, 81, 85, 86]);
  assert.deepEqual(await found({ data: [{ data: [0, 0], anns_field: 'v' }, { data: [0, 0], anns_field: 'v' }] }), [0, 80, 85]);
});

test('an unknown escape and a part of a value are refused, and rows come in the order that is asked for', async () => {
  const name = await make([{ name: 'path', data_type: DataType.VarChar, max_length: 100 }], [{ id: 1, v: [1, 0], path: 'C:\\docs\\new.md', a: { x: 1 } }], { enable_dynamic_field: true });
  refused(await client.delete({ collection_name: name, filter: String.raw`path == "C:\docs\new.md"` }), 1100, /escape/);
  assert.deepEqual(await ids(name, String.raw`path == "C:\\docs\\new.md"`), [1]);
  refused(await client.search({ collection_name: name, data: [1, 0], limit: 1, output_fields: ['a["x"]'] }), 3000, /a\["x"\]/);
  ok(await client.insert({ collection_name: name, data: [{ id: 2, v: [2, 0], path: 'b' }, { id: 3, v: [3, 0], path: 'a' }] }), 'insert');
  assert.deepEqual(await ids(name, 'id > 0', { order_by_fields: [{ field: 'path', order: 'desc' }], limit: 2 }), [2, 3]);
  const found = ok(await client.search({ collection_name: name, data: [1, 0], limit: 3, output_fields: ['id'], order_by_fields: 'path:asc' }), 'search');
  assert.deepEqual(found.results.map((row) => Number(row.id)), [1, 3, 2]);
  refused(await client.query({ collection_name: name, filter: 'id > 0', order_by_fields: 'v:asc' }), 1100, /scalar field/);
});

test('numbers are compared exactly, texts by their UTF-8 bytes, and what JSON lacks is unequal', async () => {
  const name = await make([{ name: 't', data_type: DataType.VarChar, max_length: 9 }, { name: 'j', data_type: DataType.JSON }], [
    { id: '9007199254740992', v: [1, 0], t: '😀', j: { a: 1 } }, { id: '9007199254740993', v: [1, 0], t: '～', j: { a: 'x' } }, { id: '3', v: [1, 0], t: 'a', j: {} }]);
  const rows = async (filter) => ok(await client.query({ collection_name: name, filter, output_fields: ['id'] }), filter).data.map((row) => row.id);
  assert.deepEqual(await rows('id == 9007199254740992.0'), ['9007199254740992']);
  assert.deepEqual(await rows('t > "～"'), ['9007199254740992']);
  assert.deepEqual(await rows('j["a"] != 1'), ['3', '9007199254740993']);
  assert.deepEqual(await rows('id == 2 ** 3 ** 2 - 61'), ['3']);
});

test('reads see the loaded partitions, and a clustering key is kept', async () => {
  const name = await make([{ name: 'n', data_type: DataType.Int64, is_clustering_key: true }], []);
  assert.equal(ok(await client.describeCollection({ collection_name: name }), 'describe').schema.fields.find((f) => f.name === 'n').is_clustering_key, true);
  for (const [id, partition_name] of [[1, 'a'], [2, 'b']]) {
    ok(await client.createPartition({ collection_name: name, partition_name }), 'partition');
    ok(await client.insert({ collection_name: name, partition_name, data: [{ id, v: [id, 0], n: id }] }), 'insert');
  }

  ok(await client.releaseCollection({ collection_name: name }), 'release');
  ok(await client.loadPartitions({ collection_name: name, partition_names: ['a'] }), 'load');
  await eventually('loading', async () => (await client.getLoadState({ collection_name: name })).state === 'LoadStateLoaded');
  assert.equal((await client.getLoadState({ collection_name: name, partition_names: ['b'] })).state, 'LoadStateNotLoad');
  assert.deepEqual(await ids(name, 'id > 0'), [1]);
  refused(await client.query({ collection_name: name, filter: 'id > 0', partition_names: ['b'], limit: 5 }), 201, /partition=b/);
  ok(await client.releasePartitions({ collection_name: name, partition_names: ['a'] }), 'release');
  ok(await client.dropPartition({ collection_name: name, partition_name: 'a' }), 'drop');
});

test('the fields of a shop: arrays, a tenant, and parts of rows', async () => {
  const fields = [{ name: 'tags', data_type: DataType.Array, element_type: DataType.VarChar, max_capacity: 4, max_length: 9 }, { name: 'tenant', data_type: DataType.VarChar, max_length: 9, is_partition_key: true }];
  const name = await make(fields, [{ id: 1, v: [1, 0], tags: ['new', 'red'], tenant: 'a' }, { id: 2, v: [2, 0], tags: [], tenant: 'b' }]);
  assert.deepEqual(await ids(name, 'array_contains(tags, "red") and tenant == "a"'), [1]);
  ok(await client.upsert({ collection_name: name, partial_update: true, data: [{ id: 2, tags: ['red'] }] }), 'partial update');
  const found = ok(await client.search({ collection_name: name, data: [2, 0], limit: 1, filter: 'tags[0] == "red"', output_fields: ['tags', 'tenant'] }), 'search').results;
  assert.deepEqual(found, [{ score: 0, tags: ['red'], tenant: 'b' }]);
});

test('full text beside dense vectors, and a field that comes later', async () => {
  const text = { name: 'text', data_type: DataType.VarChar, max_length: 99, enable_analyzer: true, enable_match: true };
  const functions = [{ name: 'bm25', type: FunctionType.BM25, input_field_names: ['text'], output_field_names: ['sparse'], params: {} }];
  const sparse = { name: 'sparse', data_type: DataType.SparseFloatVector, is_function_output: true };
  const index_params = [{ field_name: 'v', index_type: 'AUTOINDEX', metric_type: 'L2' }, { field_name: 'sparse', index_type: 'SPARSE_INVERTED_INDEX', metric_type: 'BM25' }];
  const name = await make([text, sparse], [], { functions, index_params });
  ok(await client.insert({ collection_name: name, data: ['a red fox', 'a blue whale and a red balloon', 'nothing'].map((value, id) => ({ id, v: [id, 0], text: value })) }), 'insert');
  const find = async (data) => ok(await client.search({ collection_name: name, data, limit: 3, output_fields: ['id'], anns_field: 'sparse' }), 'search').results.map((row) => Number(row.id));
  assert.deepEqual(await find('Red'), [0, 1]);
  assert.deepEqual(await find([{ data: [2, 0], anns_field: 'v' }, { data: 'whale', anns_field: 'sparse' }]), [1, 2, 0]);
  ok(await client.addCollectionField({ collection_name: name, field: { name: 'year', data_type: DataType.Int64, nullable: true } }), 'add a field');
  ok(await client.insert({ collection_name: name, data: [{ id: 9, v: [9, 0], text: 'late', year: 2026 }] }), 'insert');
  assert.deepEqual(await ids(name, 'year == 2026 or (year is null and text_match(text, "fox"))'), [0, 9]);
});

test('a search names rows, lifts others and marks the words that it found', async () => {
  const text = { name: 'text', data_type: DataType.VarChar, max_length: 99, enable_analyzer: true, default_value: 'none', nullable: true };
  const functions = [{ name: 'bm25', type: FunctionType.BM25, input_field_names: ['text'], output_field_names: ['sparse'], params: {} }];
  const sparse = { name: 'sparse', data_type: DataType.SparseFloatVector, is_function_output: true };
  const index_params = [{ field_name: 'v', index_type: 'AUTOINDEX', metric_type: 'L2' }, { field_name: 'sparse', index_type: 'SPARSE_INVERTED_INDEX', metric_type: 'BM25' }];
  const name = await make([text, sparse], Array.from({ length: 9 }, (_, id) => ({ id, v: [id, 0], text: `the fox number ${id}` })), { functions, index_params });
  const search = async (request) => ok(await client.search({ collection_name: name, anns_field: 'v', output_fields: ['id'], ...request }), 'search').results;
  assert.deepEqual((await search({ ids: [7, 3], limit: 1 })).map(([hit]) => Number(hit.id)), [7, 3]);
  refused(await client.search({ collection_name: name, anns_field: 'v', ids: [99], limit: 1 }), 1100, /99/);
  const boost = { name: 'boost', type: FunctionType.RERANK, input_field_names: [], params: { reranker: 'boost', filter: 'id == 8', weight: 0.01 } };
  assert.deepEqual((await search({ data: [0, 0], limit: 2, rerank: boost })).map((hit) => Number(hit.id)), [0, 8]);
  const highlighter = { type: 0, highlight_search_text: true, pre_tags: ['<b>'], post_tags: ['</b>'] };
  const [hit] = await search({ data: 'Fox 4', anns_field: 'sparse', limit: 1, highlighter });
  assert.deepEqual(hit.highlight.text.fragments, ['<b>fox</b> number <b>4</b>']);
});

test('a truncation takes each request of its time whole, and nothing later', async () => {
  const name = await make([], [{ id: 1, v: [1, 0] }], { shards_num: 2 });
  ok(await client.createAlias({ collection_name: name, alias: `${name}_alias` }), 'alias');
  const inserts = Array.from({ length: 40 }, async (_, i) => ok(await client.insert({ collection_name: name, data: Array.from({ length: 10 }, (_, k) => ({ id: 100 + 10 * i + k, v: [i, k] })) }), 'insert'));
  ok(await client.truncateCollection({ collection_name: name }), 'truncate');
  ok(await client.insert({ collection_name: name, data: [{ id: 2, v: [2, 0] }] }), 'insert');
  await Promise.all(inserts);
  const left = await ids(name, 'id > 0');
  assert.equal(left.includes(1), false);
  assert.equal(left.includes(2), true);
  for (let first = 100; first < 500; first += 10) {
    const rows = left.filter((id) => id >= first && id < first + 10).length;
    assert.ok(rows === 0 || rows === 10, `${rows} rows of one request`);
  }
  assert.deepEqual(await ids(`${name}_alias`, 'id == 2'), [2]);
  assert.equal((await client.getLoadState({ collection_name: name })).state, 'LoadStateLoaded');
  ok(await client.dropAlias({ alias: `${name}_alias` }), 'drop alias');
});

test('an RPC that is not built is no success', async () => {
  refused(await client.getReplicateConfiguration(), 3000, /GetReplicateConfiguration/);
});

test('a resource group takes the query node and its replicas, and reads go on', async () => {
  const [all, own] = ['__default_resource_group', unique('group')];
  const name = await make([], [{ id: 1, v: [1, 0] }]);
  const describe = async (resource_group) => ok(await client.describeResourceGroup({ resource_group }), 'describe').resource_group;
  ok(await client.createResourceGroup({ resource_group: own }), 'create');
  refused(await client.createResourceGroup({ resource_group: own, config: { requests: { node_num: 1 }, limits: { node_num: 1 } } }), 301, /already exist/);
  refused(await client.loadCollectionAsync({ collection_name: name, resource_groups: [own] }), 304, /not enough/);
  ok(await client.transferNode({ source_resource_group: all, target_resource_group: own, num_node: 1 }), 'transfer a node');
  let group = await describe(own);
  assert.deepEqual([group.capacity, group.num_available_node, group.num_incoming_node[name]], [1, 1, 1]);
  assert.equal((await describe(all)).num_outgoing_node[name], 1);
  assert.deepEqual(await ids(name, 'id > 0'), [1]);

  ok(await client.transferReplica({ source_resource_group: all, target_resource_group: own, collection_name: name, num_replica: 1 }), 'transfer a replica');
  group = await describe(own);
  assert.deepEqual([group.num_loaded_replica, group.num_incoming_node[name]], [{ [name]: 1 }, undefined]);
  const { replicas: [replica] } = ok(await client.getReplicas({ collectionID: (await client.describeCollection({ collection_name: name })).collectionID }), 'replicas');
  assert.deepEqual([replica.resource_group_name, replica.node_ids, replica.num_outbound_node], [own, [group.nodes[0].node_id], {}]);
  refused(await client.loadBalance({ src_nodeID: replica.node_ids[0], collectionName: name }), 304, /not enough/);

  ok(await client.updateResourceGroups({ resource_groups: { [own]: { requests: { node_num: 0 }, limits: { node_num: 0 } } } }), 'update');
  refused(await client.dropResourceGroup({ resource_group: own }), 1100, /loaded/);
  ok(await client.releaseCollection({ collection_name: name }), 'release');
  ok(await client.dropResourceGroup({ resource_group: own }), 'drop');
  assert.deepEqual(ok(await client.listResourceGroups(), 'list').resource_groups, [all]);
  assert.equal((await describe(all)).num_available_node, 1);
});

test('files are imported by bulkInsert, all of their rows or none', async () => {
  const name = await make([], []);
  const save = (file, rows) => writeFile(`${process.env.MINIMILVUS_DATA}/import/${name}.${file}`, rows);
  await save('right.json', JSON.stringify(Array.from({ length: 100 }, (_, id) => ({ id, v: [id, 0] }))));
  await save('wrong.json', JSON.stringify([{ id: 100, v: [1, 2] }, { id: 101, v: [1] }]));
  const importing = async (...files) => {
    const { tasks } = ok(await client.bulkInsert({ collection_name: name, files: files.map((file) => `${name}.${file}`) }), 'import');
    return eventually('the end of an import', async () => {
      const state = ok(await client.getImportState({ task: tasks[0] }), 'state');
      return ['ImportCompleted', 'ImportFailed'].includes(state.state) && state;
    });
  };
  const failed = await importing('right.json', 'wrong.json');
  assert.equal(failed.state, 'ImportFailed');
  assert.match(failed.infos.find((info) => info.key === 'failed_reason').value, /wrong\.json': row 2, 'v': expected dim 2/);
  assert.deepEqual(await ids(name, 'id >= 0'), []);
  const done = await importing('right.json');
  assert.deepEqual([done.state, Number(done.row_count)], ['ImportCompleted', 100]);
  assert.equal((await ids(name, 'id >= 0')).length, 100);
  assert.equal(ok(await client.listImportTasks({ collection_name: name }), 'list').tasks.length, 2);
});

test('a query iterator fails when its alias moves, instead of mixing two collections', async () => {
  const alias = unique('live');
  const rows = (y) => [1, 2, 3, 4, 5].map((id) => ({ id, v: [id, y] }));
  const names = [await make([], rows(0)), await make([], rows(1))];
  const iterate = async () => (await client.queryIterator({ collection_name: alias, filter: 'id != 2', batchSize: 1, output_fields: ['v'] }))[Symbol.asyncIterator]();
  ok(await client.createAlias({ collection_name: names[0], alias }), 'alias');
  const running = await iterate();
  assert.deepEqual((await running.next()).value[0].v, [1, 0]);
  ok(await client.alterAlias({ collection_name: names[1], alias }), 'move');

  const fresh = await iterate();
  for (const id of [1, 3, 4, 5]) assert.deepEqual((await fresh.next()).value[0].v, [id, 1]);
  await assert.rejects(running.next(), /has moved to another collection/);
  ok(await client.dropAlias({ alias }), 'drop the alias');
});
