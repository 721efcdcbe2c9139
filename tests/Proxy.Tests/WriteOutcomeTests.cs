using MiniMilvus.Contracts;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Contracts.Wire.Schema;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Messages;
using static MiniMilvus.Proxy.Tests.Wire;

namespace MiniMilvus.Proxy.Tests;

/// <summary>Each kind of write meets each fault on its last shard. WriteOutcomes.txt has the outcomes.</summary>
public sealed class WriteOutcomeTests
{
    private static readonly string[] s_faults = ["conflict", "new-field", "truncation", "lost-reply", "failed-shard"];

    [Theory]
    [InlineData("insert"), InlineData("upsert"), InlineData("partial"), InlineData("delete"), InlineData("replace")]
    public async Task Outcomes_are_those_of_the_table(string write)
    {
        var found = new List<string>();
        foreach (var (fault, isKeyed, shards) in
            from fault in s_faults from isKeyed in new[] { false, true } from shards in new[] { 1, 2 } select (fault, isKeyed, shards))
        {
            await using var run = new Run(write, isKeyed);
            found.Add($"{write,-8}{fault,-13}{(isKeyed ? "keyed" : "-"),-6}{shards}  {await run.DescribeAsync(fault, shards)}");
        }

        var table = await File.ReadAllLinesAsync(Path.Combine(AppContext.BaseDirectory, "WriteOutcomes.txt"));
        var unexpected = found.Except(table).ToList();
        Assert.True(unexpected.Count == 0, $"Not in the table:\n{string.Join('\n', unexpected)}");
    }

    /// <summary>The rows 1 to 6 have the value 0. The write gives the rows 2 to 7 the value 1, or deletes the rows from 2 on.</summary>
    private sealed class Run(string write, bool isKeyed) : IAsyncDisposable
    {
        private readonly Harness _world = new();
        private Task _change = Task.CompletedTask;

        public async Task<string> DescribeAsync(string fault, int shards)
        {
            await _world.LoadedAsync(Create("c", shards, fields: [Int64Key(), Vector(), Scalar("v", DataType.Int64)]));
            Ok((await _world.Service.Insert(InsertOf("c", 6, Columns(first: 1, value: 0)), _world.Call())).Status);
            var before = _world.Log.Appends.Count;
            Inject(fault, await _world.Coordinator.FindAsync("default", "c"));
            var codes = $"{(await SendAsync()).Status.Code}";
            await _change;
            if (isKeyed)
            {
                codes += $",{(await SendAsync()).Status.Code}";
            }

            var appends = _world.Log.Appends.Skip(before)
                .Count(append => append.Messages.Any(message => message is InsertBody or DeleteBody { Keys.Count: > 0 }));
            await _world.Catalog.RefreshAsync(default);
            var columns = (await _world.Service.Query(QueryOf("c", "id > 0", "id", "v"), _world.Call())).FieldsData;
            var rows = columns[0].Scalars.LongData.Data.Zip(columns[1].Scalars.LongData.Data, (id, v) => $"{id}={v}");
            return $"{codes,-9}{appends}  {string.Join(' ', rows)}".TrimEnd();
        }

        public ValueTask DisposeAsync() => _world.DisposeAsync();

        private static FieldData[] Columns(int first, long value) =>
        [
            Longs("id", [.. Enumerable.Range(first, 6).Select(id => (long)id)]),
            Vectors("vector", 2, new float[12]),
            Longs("v", [.. Enumerable.Repeat(value, 6)]),
        ];

        private void Inject(string fault, CollectionRecord collection)
        {
            var hasStruck = false;
            var note = new Core.Schema.FieldSchema { Id = default, Name = "note", Type = Core.Schema.DataType.Int64, IsNullable = true };
            switch (fault)
            {
                case "conflict":
                    _world.Log.HasChanged = Strikes;
                    break;
                case "new-field":
                    _world.Log.InsertFate = (shard, _) =>
                        Strikes(shard) ? Change(new AddField("default", "c", note), ErrorKind.Conflict, ErrorReason.SchemaMismatch) : null;
                    break;
                case "truncation":
                    _world.Log.Fate = shard => Strikes(shard)
                        ? Change(new TruncateCollection("default", "c"), ErrorKind.NotFound, ErrorReason.PartitionNotFound)
                        : null;
                    break;
                case "lost-reply":
                    _world.Log.LosesReply = Strikes;
                    break;
                case "failed-shard":
                    _world.Log.Fate = shard => Strikes(shard) ? MiniMilvusException.Unavailable("no owner") : null;
                    break;
            }

            bool Strikes(VChannel shard)
            {
                var strikes = !hasStruck && shard == collection.Channels[^1];
                hasStruck |= strikes;
                return strikes;
            }
        }

        private MiniMilvusException Change(DdlCommand command, ErrorKind kind, ErrorReason reason)
        {
            _change = _world.Coordinator.ExecuteAsync(command, default).AsTask();
            return new MiniMilvusException(kind, reason, "the collection has changed");
        }

        private Task<MutationResult> SendAsync()
        {
            var call = _world.Call();
            if (isKeyed)
            {
                call.RequestHeaders.Add(IdempotencyHeaders.Key, "key");
            }

            var upsert = UpsertOf("c", 6, Columns(first: 2, value: 1));
            upsert.PartialUpdate = write == "partial";
            if (write == "replace")
            {
                upsert.ReplaceFilter = "id > 0";
            }

            return write switch
            {
                "insert" => _world.Service.Insert(InsertOf("c", 6, Columns(first: 2, value: 1)), call),
                "delete" => _world.Service.Delete(new DeleteRequest { CollectionName = "c", Expr = "id >= 2" }, call),
                _ => _world.Service.Upsert(upsert, call),
            };
        }
    }
}
