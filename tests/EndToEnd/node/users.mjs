// Users, roles and privileges with the official SDK, on a server where everybody has to log in.
import { after, before, test } from 'node:test';
import assert from 'node:assert/strict';
import { MilvusClient } from '@zilliz/milvus2-sdk-node';
import { address, eventually, ok, unique } from './client.mjs';

const [books, secrets] = [unique('books'), unique('secrets')];
const open = [];
let root;

async function login(username, password) {
  const client = new MilvusClient({ address, username, password, timeout: 30_000, maxRetries: 0, telemetry: { enabled: false } });
  open.push(client);
  await client.connectPromise;
  return client;
}

const denied = (call, mention) => assert.rejects(call, (error) => error.code === 7 /* PERMISSION_DENIED */ && mention.test(error.details));
const search = (client, collection_name) => client.search({ collection_name, data: [1, 0], limit: 1 });

before(async () => {
  root = await login('root', process.env.MINIMILVUS_ROOT);
  for (const collection_name of [books, secrets]) {
    ok(await root.createCollection({ collection_name, dimension: 2, metric_type: 'L2', consistency_level: 'Strong' }), 'create');
    ok(await root.insert({ collection_name, data: [{ id: 1, vector: [1, 0] }] }), 'insert');
  }
});
after(() => Promise.all(open.map((client) => client.closeConnection())));

test('nobody gets in without the right password', async () => {
  for (const [username, password] of [[undefined, undefined], ['root', 'a guess'], ['nobody', 'a guess']]) {
    await assert.rejects(async () => (await login(username, password)).listDatabases(), (error) => /auth|UNAUTHENTICATED/i.test(error.message));
  }
});

test('a reader reads what he was given, and nothing else', async () => {
  ok(await root.createUser({ username: 'ann', password: 'ann reads' }), 'user');
  ok(await root.createRole({ roleName: 'reader' }), 'role');
  ok(await root.addUserToRole({ username: 'ann', roleName: 'reader' }), 'membership');
  const ann = await login('ann', 'ann reads');
  await denied(search(ann, books), /DescribeCollection.*ann/); // The SDK first asks for the schema, which needs a grant on the collection.
  ok(await root.grantPrivilegeV2({ role: 'reader', privilege: 'CollectionReadOnly', db_name: 'default', collection_name: books }), 'grant');
  assert.equal(ok(await search(ann, books), 'search').results.length, 1);
  await denied(search(ann, secrets), /DescribeCollection/);
  await denied(ann.insert({ collection_name: books, data: [{ id: 2, vector: [1, 0] }] }), /Insert/);
  await denied(ann.createUser({ username: 'eve', password: 'eve is new' }), /CreateCredential/);
  await denied(ann.dropCollection({ collection_name: books }), /DropCollection/);

  const grants = ok(await root.listGrants({ roleName: 'reader' }), 'grants').entities;
  assert.deepEqual(grants.map((g) => [g.grantor.privilege.name, g.object_name, g.db_name, g.grantor.user.name]), [['CollectionReadOnly', books, 'default', 'root']]);
  assert.deepEqual(ok(await root.describeUser({ username: 'ann' }), 'user').results[0].roles.map((r) => r.name), ['reader']);
  ok(await root.revokePrivilegeV2({ role: 'reader', privilege: 'CollectionReadOnly', db_name: 'default', collection_name: books }), 'revoke');
  await denied(search(ann, books), /Search/);
});

test('a changed password holds at once', async () => {
  ok(await root.createUser({ username: 'bob', password: 'the first' }), 'user');
  const bob = await login('bob', 'the first');
  ok(await bob.updateUser({ username: 'bob', oldPassword: 'the first', newPassword: 'the second' }), 'change');
  await eventually('the old one is refused', () => bob.listDatabases().then(() => false, (error) => error.code === 16));
  ok(await (await login('bob', 'the second')).listDatabases(), 'login');
  assert.notEqual((await root.updateUser({ username: 'bob', oldPassword: 'a guess', newPassword: 'the third' })).error_code, 'Success');
  ok(await root.deleteUser({ username: 'bob' }), 'delete');
  assert.deepEqual(ok(await root.listUsers(), 'users').usernames, ['ann', 'root']);
});
