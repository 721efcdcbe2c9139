// Steps 2 to 6 of docs/tutorial.md. With the argument "search", it only repeats the hybrid search (step 7).
import { DataType, FunctionType, MilvusClient, RRFRanker } from '@zilliz/milvus2-sdk-node';

const client = new MilvusClient({ address: process.env.MILVUS_ADDRESS ?? '127.0.0.1:19530' });
const collection_name = 'tutorial';

if (process.argv[2] !== 'search') {
  // 2. Create a collection.
  check(await client.dropCollection({ collection_name }));
  check(await client.createCollection({
    collection_name,
    fields: [
      { name: 'id', data_type: DataType.VarChar, is_primary_key: true, max_length: 100 },
      { name: 'text', data_type: DataType.VarChar, max_length: 2000, enable_analyzer: true },
      { name: 'metadata', data_type: DataType.JSON },
      { name: 'embedding', data_type: DataType.FloatVector, dim: 3 },
      { name: 'keywords', data_type: DataType.SparseFloatVector },
    ],
    functions: [{ name: 'bm25', type: FunctionType.BM25, input_field_names: ['text'], output_field_names: ['keywords'], params: {} }],
    index_params: [
      { field_name: 'embedding', index_type: 'AUTOINDEX', metric_type: 'COSINE' },
      { field_name: 'keywords', index_type: 'SPARSE_INVERTED_INDEX', metric_type: 'BM25' },
    ],
    consistency_level: 'Strong',
  }));

  // 3. Insert rows.
  check(await client.insert({
    collection_name,
    data: [
      { id: 'kettle-1', text: 'Descale the kettle monthly.', metadata: { product: 'kettle' }, embedding: [0.9, 0.1, 0] },
      { id: 'kettle-2', text: 'Error E4 means limescale.', metadata: { product: 'kettle' }, embedding: [0.6, 0.8, 0] },
      { id: 'oven-1', text: 'Wipe the oven after use.', metadata: { product: 'oven' }, embedding: [1, 0, 0] },
      { id: 'oven-2', text: 'Error E7 means a broken fan.', metadata: { product: 'oven' }, embedding: [0, 0.9, 0.1] },
    ],
  }));

  // 4. Search with a filter.
  print('filtered', await client.search({
    collection_name,
    anns_field: 'embedding',
    data: [1, 0, 0],
    filter: 'metadata["product"] == "kettle"',
    limit: 1,
    output_fields: ['text'],
  }));

  // 5. Run a hybrid search.
  await search();

  // 6. Replace a document.
  check(await client.upsert({
    collection_name,
    data: [
      { id: 'kettle-1', text: 'Descale the kettle weekly.', metadata: { product: 'kettle' }, embedding: [0.9, 0.1, 0] },
      { id: 'kettle-2', text: 'Error E4 means a dirty filter.', metadata: { product: 'kettle' }, embedding: [0.5, 0.8, 0] },
    ],
  }));
}

await search();
await client.closeConnection();

async function search() {
  print('hybrid', await client.hybridSearch({
    collection_name,
    data: [{ anns_field: 'embedding', data: [0, 1, 0] }, { anns_field: 'keywords', data: 'E4' }],
    rerank: RRFRanker(60),
    limit: 2,
    output_fields: ['text'],
  }));
}

function print(label, response) {
  check(response);
  console.log(`${label}: ${response.results.map(hit => hit.text).join(' | ')}`);
}

// The SDK returns most errors instead of throwing them.
function check(response) {
  const status = response.status ?? response;
  if (status.error_code !== 'Success') throw new Error(status.reason);
}
