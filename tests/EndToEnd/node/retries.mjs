// The SDK resends a call whose reply was lost, and never ends the stream of that retry.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import net from 'node:net';
import { test } from 'node:test';
import { MilvusClient } from '@zilliz/milvus2-sdk-node';
import { address, connect, eventually, ok, unique } from './client.mjs';

/** Forwards connections to the server. While `withholds` is set, replies are lost. */
async function startRelay() {
  const { hostname, port } = new URL(`http://${address}`);
  const sockets = [];
  const listener = net.createServer((near) => {
    const far = net.connect(port, hostname);
    sockets.push(near, far);
    near.on('error', () => {}).pipe(far);
    far.on('error', () => {}).on('data', (data) => relay.withholds || near.write(data));
  }).listen(0, '127.0.0.1');
  await once(listener, 'listening');
  const relay = {
    address: `127.0.0.1:${listener.address().port}`,
    withholds: false,
    disconnect() {
      sockets.splice(0).forEach((socket) => socket.destroy());
      relay.withholds = false;
    },
    close() {
      relay.disconnect();
      listener.close();
    },
  };
  return relay;
}

test('an insert whose reply is lost is answered, and each key has one row', async (t) => {
  const collection_name = unique('retried');
  const direct = await connect();
  const relay = await startRelay();
  const client = new MilvusClient({ address: relay.address, timeout: 60_000, telemetry: { enabled: false } });
  t.after(async () => {
    await client.closeConnection();
    relay.close();
    await direct.dropCollection({ collection_name });
    await direct.closeConnection();
  });
  const insert = (...ids) => client.insert({ collection_name, data: ids.map((id) => ({ id, vector: [id, 1] })) });
  const count = async () =>
    Number((await direct.query({ collection_name, output_fields: ['count(*)'], consistency_level: 'Strong' })).data[0]['count(*)']);
  ok(await direct.createCollection({ collection_name, dimension: 2 }), 'create');
  ok(await insert(1), 'the insert that caches the schema');

  relay.withholds = true;
  const inserting = insert(2, 3, 4);
  await eventually('the first attempt is stored', async () => (await count()) === 4);
  relay.disconnect();

  assert.deepEqual(ok(await inserting, 'the retry').IDs.int_id.data, ['2', '3', '4']);
  assert.equal(await count(), 4);
});
