using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Rows;
using MiniMilvus.Import.Formats;
using MiniMilvus.Proxy.Writes;

namespace MiniMilvus.Proxy.Import;

/// <summary>
/// Writes the rows of files as an insert does: checked, given keys, routed, appended. A shard that takes nothing at the moment is asked
/// again; what others took stays.
/// </summary>
internal sealed class RowWriter(
    RowValidator validator, KeyGenerator generator, RowRouter router, WriteRunner runner, ProxyMetrics metrics, TimeProvider time)
{
    private static readonly TimeSpan s_pauseFirst = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan s_pauseMax = TimeSpan.FromSeconds(5);

    public Retry Retry { get; } = new(time, s_pauseFirst, s_pauseMax);

    /// <param name="firstRow">The number of the chunk's first row in its file, for messages.</param>
    public async ValueTask<IReadOnlyList<ShardWrite>> PrepareAsync(
        CollectionRecord collection, PartitionId part, RowChunk chunk, long firstRow, CancellationToken ct)
    {
        try
        {
            var allowsKeys = AutoIdProperties.AllowsInsert(collection);
            var rows = validator.Validate(
                collection, [.. chunk.Columns], (uint)chunk.Rows, allowsKeys ? KeyRule.Either : KeyRule.BySchema, isPartial: false, ct);
            await generator.ReserveAsync(collection, rows.Keys, ct);
            var keys = rows.Keys ?? await generator.NewAsync(collection, rows.Count, ct);
            return router.Route(collection, part, new RowBatch(collection.Schema.PrimaryKey.Id, [keys, .. rows.Columns]));
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.Invalid)
        {
            throw RowSources.InFile(e, firstRow);
        }
    }

    /// <param name="onStalled">Is told the error of a shard that has rejected the rows for several seconds.</param>
    public async Task WriteAsync(
        CollectionRecord collection, IReadOnlyList<ShardWrite> writes, Action<string> onStalled, CancellationToken ct)
    {
        var retry = new Retry(time, s_pauseFirst, s_pauseMax)
        {
            Failed = (_, pause, error) =>
            {
                if (pause >= s_pauseMax)
                {
                    onStalled(error.Message);
                }
            },
        };
        await Task.WhenAll(writes.Select(write => retry.RunAsync(
            "appending rows of a file", token => runner.RunAsync(collection, new Plan(router, write), keyed: null, token), ct).AsTask()));
        metrics.Inserted(writes.Sum(w => (long)w.Rows));
    }

    /// <summary>The rows of one shard. Their keys are checked when all files are written (<see cref="ImportedKeys"/>).</summary>
    private sealed class Plan(RowRouter router, ShardWrite write) : WritePlan
    {
        public override ValueTask<ImmutableArray<ShardWrite>> PlanAsync(
            CollectionRecord collection, ImmutableArray<VChannel> shards, CancellationToken ct)
        {
            var inserts = write.Messages.Cast<InsertBody>().ToList();
            return new(inserts[0].SchemaVersion == collection.Schema.Version
                ? [write]
                : router.Route(collection, inserts[0].Partition, Columns.Concat([.. inserts.Select(insert => insert.Rows)])));
        }
    }
}
