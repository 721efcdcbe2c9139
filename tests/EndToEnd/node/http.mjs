// The SDK's REST client, which sends its JSON as text/plain.
import { test } from 'node:test';
import assert from 'node:assert/strict';
import { HttpClient } from '@zilliz/milvus2-sdk-node';
import { address, unique } from './client.mjs';

test('HttpClient creates, fills, searches and compacts a collection', async () => {
  const client = new HttpClient({ endpoint: `http://${address}`, timeout: 120_000 });
  const collectionName = unique('http');
  const call = async (method, body) => {
    const answer = await client[method]({ collectionName, ...body });
    assert.equal(answer.code, 0, `${method}: ${answer.message}`);
    return answer.data;
  };

  await call('createCollection', { dimension: 2, metricType: 'L2', params: { consistencyLevel: 'Strong' } });
  await call('insert', { data: [0, 1, 2, 3].map((id) => ({ id, vector: [id, 0], source: `file${id >> 1}` })) });
  const hits = await call('search', { data: [[0, 0]], limit: 5, groupingField: 'source', outputFields: ['source'] });
  assert.deepEqual(hits.map((hit) => [hit.id, hit.source]), [['0', 'file0'], ['2', 'file1']]);
  const { compactionID } = await call('compactCollection');
  assert.equal((await call('getCompactionState', { compactionID })).state, 'Completed');
  assert.ok((await client.listDatabases()).data.includes('default'));
  const search = [{ data: [[0, 0]], limit: 4, outputFields: ['source'], ignoreGrowing: false, offset: 0, params: { ef: 9 } }];
  assert.equal((await call('hybridSearch', { search, rerank: { strategy: 'rrf', params: { k: 5 } }, limit: 1 }))[0].source, 'file0');
  await call('dropCollection');

  // The client adds a metric and two field names to every creation.
  const fields = [{ fieldName: 'key', dataType: 'Int64', isPrimary: true }, { fieldName: 'v', dataType: 'FloatVector', elementTypeParams: { dim: 2 } }];
  const indexParams = [{ fieldName: 'v', indexName: 'v', metricType: 'L2', params: { index_type: 'IVF_FLAT', nlist: 8 } }];
  await call('createCollection', { schema: { autoId: false, enabledDynamicField: true, fields }, indexParams });
  assert.equal((await call('describeCollection')).enableDynamicField, true);
  await call('dropCollection');
});
